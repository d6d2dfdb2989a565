// Makes the testkit's stores as slow as a database. A request and its reply each take time on the process's clock, so a
// crash can lose either one.

import type { SimulatedRuntime } from '@actor/core/testkit';
import type { StoreInterceptor } from './store-requests.ts';

/** @param delayMs - Returns the time that one message takes in one direction. */
export function delayRequests(runtime: SimulatedRuntime, delayMs: () => number): StoreInterceptor {
  const travel = (): Promise<void> => new Promise((resolve) => runtime.input(delayMs(), resolve));
  return (_, args, send) => {
    // The caller may reuse its bytes as soon as this call returns.
    const copies = args.map((one) => (ArrayBuffer.isView(one) ? new Uint8Array(one as Uint8Array) : one));
    const result = travel().then(() => send(copies));
    return result.then(travel, travel).then(() => result);
  };
}
