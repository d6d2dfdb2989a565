// An entity that starts the run with its own id, sends it messages and cancels it, all through its outbox.

import { ask, durable, protocol, type RunEnded, tell, type Undelivered } from '@actor/core';
import type { Workflow, WorkflowsOptions } from '../src/index.ts';
import { Job, World } from './world.ts';

/** A number stands for so many messages of 4 kB, of which a run holds 37. */
export type FeedRequest =
  | number
  | { readonly empty: number }
  | { readonly start: string }
  | { readonly cancel: string };

export const Feed = protocol('feed', {
  send: ask<readonly FeedRequest[]>(),
  ack: ask<number>(),
  ended: tell<RunEnded>(),
  failed: tell<Undelivered<string>>(),
  read: ask<void, { acks: number[]; ends: string[]; failures: Record<string, number> }>(),
});

const feed = durable(Feed, {
  state: () => ({
    sent: 0,
    acks: [] as number[],
    ends: [] as string[],
    failures: {} as Record<string, number>,
  }),
  on: {
    send(ctx, requests) {
      const job = ctx.outbox(Job, ctx.entityId ?? '');
      for (const request of requests)
        if (typeof request === 'number')
          for (let at = 0; at < request; at += 1)
            job.tell.note(`${ctx.state.sent++}`.padEnd(4_000), { onFailure: 'failed' });
        else if ('empty' in request) for (let at = 0; at < request.empty; at += 1) job.tell.note('');
        else if ('cancel' in request) job.cancel(request.cancel);
        else job.start(request.start, { onEnd: 'ended', onFailure: 'failed' });
    },
    ack: ({ state }, number) => void state.acks.push(number),
    ended: ({ state }, end) => void state.ends.push(end.state === 'done' ? 'done' : end.cancelled),
    failed({ state: { failures } }, { failure }) {
      const code = failure.reason === 'failed' ? failure.code : failure.reason;
      failures[code] = (failures[code] ?? 0) + 1;
    },
    read: ({ state: { acks, ends, failures } }) => ({ acks, ends, failures }),
  },
});

export class FeedWorld extends World {
  readonly #stores: number;

  constructor(stores = 1, { hasRaft = false } = {}) {
    super({ hasOutbox: true, hasRaft });
    this.#stores = stores;
  }

  boot(code: Workflow<(typeof Job)['messages']> | undefined, options: Partial<WorkflowsOptions> = {}) {
    return this.start('a', (cluster) => {
      cluster.entities(feed, {
        store: this.#stores === 1 ? this.store('a') : this.otherStore('a'),
        shards: 2,
      });
      return code && this.host('a', code, options).get('1');
    });
  }

  /** Sends the requests with one write, and waits a second for their delivery. */
  async send(...requests: readonly FeedRequest[]): Promise<void> {
    await this.settle(this.cluster('a').entities(Feed).get('1').ask.send(requests));
    await this.pass(1_000);
  }

  read() {
    return this.settle(this.cluster('a').entities(Feed).get('1').ask.read());
  }
}
