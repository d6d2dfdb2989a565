// Sends random calls to two entities, to one from their own node and to the other from a second node. Both must confirm
// the same state, and load it again, on every store.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClusterManager, replicatedState } from '@actor/cluster';
import {
  ask,
  durable,
  memoryStateStore,
  protocol,
  refuse,
  reliable,
  silentLogger,
  type StateStoreFactory,
} from '@actor/core';
import { postgres } from '@actor/postgres';
import { memoryStorage, raft } from '@actor/raft';
import { lmdbStateStore } from '@actor/storage-lmdb';
import { memory, memoryFabric } from '@actor/transport-memory';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { hasPostgres, PostgresServer } from '../../../../packages/postgres/test/server.int.ts';

interface Change {
  readonly line: { cents: number };
  readonly patch: object;
}
interface State {
  /** Differs for each call of `state()`. */
  serial: number;
  data: { changes: Change[]; fields: object; keyOrder: string };
}

class Dto {
  line = { cents: 100 };
}
class Model extends Dto {
  readonly #currency = 'EUR';
  toJSON(): object {
    return { ...Object.fromEntries(Object.entries(this)), currency: this.#currency };
  }
}

const value = fc.oneof(
  fc.constant(undefined),
  fc.anything({
    maxDepth: 2,
    maxKeys: 3,
    withBigInt: true,
    withDate: true,
    withMap: true,
    withSet: true,
    withTypedArray: true,
  }),
  fc.constantFrom<unknown>(new URL('https://example.com/'), new Dto(), new Model(), Buffer.from('a')),
);
const call = fc.record({
  create: fc.constantFrom<() => Dto>(
    () => ({ line: { cents: 100 } }),
    () => new Dto(),
    () => new Model(),
  ),
  patch: fc.dictionary(fc.constantFrom('coupon', 'a', '$date'), value, { maxKeys: 2 }),
  ending: fc.constantFrom('return', 'return', 'return', 'repeat', 'refuse', 'delete'),
  isKeyed: fc.boolean(),
});

function apply({ data }: State, change: Change): void {
  Object.assign(data.fields, change.patch);
  data.keyOrder = Object.keys(change.patch).join();
  data.changes.push(change);
  for (const { line } of data.changes) line.cents -= 10;
}

const folder = mkdtempSync(join(tmpdir(), 'reload-'));
const server = hasPostgres ? new PostgresServer() : undefined;
const transport = memory({ fabric: memoryFabric() });
const createNode = (name: string) =>
  new ClusterManager({
    ...{ clusterName: 'reload', nodeName: name, host: name, port: 1, joinAddresses: ['a:1', 'b:1'] },
    ...{ transport, consensus: raft({ storage: memoryStorage() }), bootstrapExpect: 2 },
    ...{ logger: silentLogger, askTimeoutMs: 30_000 },
  });
const [owner, other] = [createNode('a'), createNode('b')];

beforeAll(() => Promise.all([owner.start(), other.start(), server?.start()]));
afterAll(async () => {
  await Promise.all([owner.stop(), other.stop()]);
  await server?.remove();
  rmSync(folder, { recursive: true });
});

describe.each([false, true])('a loaded state equals the confirmed one (events: %s)', (hasEvents) => {
  async function check(name: string, store: StateStoreFactory): Promise<void> {
    const Cart = protocol(`${name}-${hasEvents}`, {
      change: ask<{ change: Change; ending: string }, State, { no: void }>(),
      unload: ask<void, State>(),
    });
    let serial = 0;
    const cart = durable(Cart, {
      state: (): State => ({
        serial: ++serial,
        data: { changes: [], fields: { coupon: 'welcome' }, keyOrder: '' },
      }),
      apply: hasEvents ? apply : undefined,
      on: {
        change(ctx, { change, ending }) {
          for (let times = ending === 'repeat' ? 2 : 1; times > 0; times -= 1)
            if (hasEvents) ctx.record(change);
            else apply(ctx.state, change);
          if (ending === 'refuse') throw refuse(Cart, 'no');
          if (ending === 'delete') ctx.delete();
          return ctx.state;
        },
        unload: (ctx) => (ctx.stop(), ctx.state),
      },
    });
    const handles = [owner.entities(cart, { store, stateLoss: 'accepted', shards: 1 }), other.entities(Cart)];
    const property = fc.asyncProperty(fc.array(call, { minLength: 3, maxLength: 6 }), async (calls) => {
      const carts = handles.map((handle) => handle.get(`cart-${++serial}`));
      const confirmed: (State | undefined)[] = [];
      for (const { create, patch, ending, isKeyed } of calls) {
        for (const [at, ref] of carts.entries()) {
          const change = Object.assign(create(), { patch });
          const reply = (isKeyed ? reliable(ref) : ref).ask.change({ change, ending });
          if (ending === 'refuse') await expect(reply).rejects.toMatchObject({ code: 'ACTOR_REFUSED' });
          else confirmed[at] = await reply;
          if (ending === 'delete') confirmed[at] = undefined;
          expect(change.line).toEqual({ cents: 100 });
          await ref.ask.unload();
          const loaded = await ref.ask.unload();
          if (confirmed[at] === undefined) expect(loaded.data.changes).toEqual([]);
          else expect(loaded).toEqual(confirmed[at]);
        }
        expect(confirmed[0]?.data).toEqual(confirmed[1]?.data);
      }
    });
    await fc.assert(property, { numRuns: 6, seed: 1, endOnFailure: true });
  }

  test('in memory', () => check('memory', memoryStateStore()));
  test('on LMDB', () => check('lmdb', lmdbStateStore({ dir: join(folder, String(hasEvents)) })));
  test('on Raft', () => check('raft', replicatedState()));
  test.runIf(hasPostgres).each(hasEvents ? [false, true] : [false])(
    'on PostgreSQL (keepEvents: %s)',
    (keepEvents) =>
      check(
        `postgres-${keepEvents}`,
        postgres({ connectionString: server?.connectionString, keepEvents }).state,
      ),
  );
});
