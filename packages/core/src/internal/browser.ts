// The part of `@actor/core/internal` that a browser client needs. Bundlers for browsers and React Native use
// this file instead of the full entry point, whose type declarations it shares.
export { Envelope } from '../contract/envelope.ts';
export { errorData, errorFrom } from '../values/error-data.ts';
export { createLiveView, pendingViewState } from '../contract/live-view.ts';
export { applyPatch } from '../values/patch.ts';
export { fromWire, toWire } from '../values/wire-value.ts';
export { Method } from '../contract/method.ts';
export { Asking } from '../exchange/asking.ts';
export { Watching } from '../exchange/watching.ts';
export { alwaysOn } from '../options/upgrade-steps.ts';
export { detailsForClient } from '../contract/refusal.ts';
export { joinRetryQueue, recordAdmission } from '../async/retry-queue.ts';
