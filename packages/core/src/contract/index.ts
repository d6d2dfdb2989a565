// What a page needs: bundlers for browsers and React Native get this in place of the whole package, so that a protocol can be
// imported there. Its types are those of the whole.
export { ActorError, actorErrorCodes, isActorError } from '../errors.ts';
export { ask, protocol, refusals, stream, tell, withDescription } from './protocol.ts';
export { isActorRef } from './ref.ts';
export { isRefusal, refuse } from './refusal.ts';
export { subtopic, topic } from './topic.ts';
