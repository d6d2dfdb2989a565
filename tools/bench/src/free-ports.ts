// Reserves ports in the same way as the tests, so that no other socket takes one before its node listens.
const script = new URL('../../testing/free-port.mjs', import.meta.url).href;

export const { freePorts } = (await import(script)) as {
  readonly freePorts: (count: number) => Promise<readonly number[]>;
};
