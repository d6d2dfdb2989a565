// The types of free-port.mjs, for the compiled examples and tools, which can't include a script outside their folder.
export function freePorts(count: number): Promise<readonly number[]>;
export function freePort(): Promise<number>;
