// What a client in a page needs to talk to actors. Bundlers for browsers and React Native get this in place of `@actor/core/plugin`. Its
// types are those of the whole door.
export { fromBase64, toBase64 } from '../contract/base64.ts';
export { Envelope } from '../contract/envelope.ts';
export { errorData, errorFrom } from '../contract/error-data.ts';
export { Method } from '../contract/method.ts';
export { TaggedJson } from '../contract/tagged-json.ts';
export { Asking } from '../exchange/asking.ts';
export { Watching } from '../exchange/watching.ts';
export { messageOf } from '../thrown.ts';
