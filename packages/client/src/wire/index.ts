// The entry point of `@actor/client/wire`: the protocol definitions that the client and the gateway share. It
// contains only exports.
export * from './frames.ts';
