// Sends a view as server-sent events. Each event has the whole value, so a client that reconnects needs no
// history. A slow client skips to the newest value.

import type { ServerResponse } from 'node:http';
import { overBudgetError } from '../access/failures.ts';
import type { Watcher } from '../views/shared-view.ts';
import type { ViewsContext } from '../views/shared-views.ts';
import type { ViewRequest } from '../views/view-request.ts';
import { BodyBudget } from './body-budget.ts';
import { sendEvent, startEventStream } from './responses.ts';

/**
 * How long the response headers wait for the first value. A view that fails within this time gets an error
 * status, which stops an `EventSource` from reconnecting.
 */
const headersDelayMaxMs = 5_000;

/**
 * Sends the values of a view until the signal aborts or the view fails.
 * @throws the abort reason, or the error of the view.
 */
export async function sendViewEvents(
  context: ViewsContext,
  request: ViewRequest,
  response: ServerResponse,
  controller: AbortController,
): Promise<never> {
  const { views, runtime, subjects } = context;
  const { signal } = controller;
  let wake = (): void => {};
  const watcher: Watcher = {
    onChange: () => wake(),
    onBarrier: () => wake(),
    onFailure: (error) => controller.abort(error),
  };
  const view = views.join(request, watcher);
  const barrier = view.requestBarrier(watcher);
  const budget = new BodyBudget(subjects, request.subject);
  const start = (): void => void (response.headersSent || startEventStream(response));
  const headersTimer = runtime.after(headersDelayMaxMs, start);
  signal.addEventListener('abort', () => wake());
  try {
    for (let sentTree: unknown; ;) {
      signal.throwIfAborted();
      if (view.isStale || !view.hasPassed(barrier) || view.value.tree === sentTree) {
        await new Promise<void>((resolve) => (wake = resolve));
        continue;
      }
      const { tree, plainJson } = view.value;
      if (!budget.tryReserveBytes(plainJson.length)) throw overBudgetError();
      sentTree = tree;
      start();
      await sendEvent(response, plainJson, signal);
      budget.release();
    }
  } finally {
    headersTimer.cancel();
    budget.release();
    views.leave(view, request.subject, watcher);
  }
}
