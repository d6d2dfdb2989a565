// The door `@actor/client/wire`: what client and gateway have to agree on. Exports only.
export * from './frames.ts';
export * from './values.ts';
