// The `durable()` entities of the fixtures, and the strict workflows that call them.
// Stored runs are replayed against this code, so add new scenarios and leave the existing names and steps as they are.

import type { ClusterManager } from '@actor/cluster';
import { ask, durable, isRefusal, protocol, refuse, type StateStoreFactory, tell } from '@actor/core';
import { type Run, workflow, workflows } from '@actor/workflow';
import { type Environment, never, noRetry, profile, stepBody } from './application.ts';

/** Includes the values that a general MessagePack or JSON library would change. */
export const unusualValues = { profile, cutEmoji: '🙂'.slice(0, 1), negativeZero: -0, large: 2n ** 60n };

interface Entry {
  readonly cents: number;
  /** What the handler does before version 3, instead of adding the entry. */
  readonly fault?: 'hangs' | 'throws' | 'refuses';
}

const tillMessages = {
  /** Replies with the sum of all entries. */
  add: ask<Entry, number, { closed: { cents: number } }>(),
  /** Stores a value, and replies with the previous one. */
  swap: ask<unknown, unknown>(),
  close: ask<void, number[]>(),
  entries: ask<void, number[]>(),
};
export const Till = protocol('till', tillMessages);
/** No node hosts depots before version 2, or vaults before version 3, so calls to them wait in the outbox. */
const Depot = protocol('depot', tillMessages);
export const Vault = protocol('vault', tillMessages);

const purchaseMessages = { run: ask<string, unknown>(), approve: tell() };
const Purchase = protocol('purchase', purchaseMessages);
/** Version 2 doesn't host preorders, so the replies of depots wait in the outbox. */
const Preorder = protocol('preorder', purchaseMessages);

function tillEntity(type: typeof Till, { version, calls }: Environment) {
  return durable(type, {
    state: (): { entries: number[]; value: unknown } => ({ entries: [], value: null }),
    on: {
      async add(ctx, { cents, fault }) {
        calls.push({ name: `${ctx.entityId} add ${cents}` });
        if (version < 3 && fault === 'hangs') await never();
        if (version < 3 && fault === 'throws') throw new Error('The till is jammed.');
        if (version < 3 && fault === 'refuses') throw refuse(type, 'closed', { cents });
        ctx.state.entries.push(cents);
        return ctx.state.entries.reduce((sum, entry) => sum + entry);
      },
      swap(ctx, value) {
        const previous = ctx.copy(ctx.state.value);
        ctx.state.value = value;
        return previous;
      },
      close(ctx) {
        const entries = [...ctx.state.entries];
        ctx.delete();
        return entries;
      },
      entries: (ctx) => ctx.state.entries,
    },
  });
}

/** The points at which a call is interrupted, each with the receiver and the fault that hold the call there. */
export const callStages = {
  requested: { type: Vault },
  handling: { type: Till, fault: 'hangs' },
  failed: { type: Till, fault: 'throws' },
  replied: { type: Depot },
} as const;
export type CallStage = keyof typeof callStages;

type PurchaseRun = Run<typeof purchaseMessages>;

/** What the calls of a run and those of an undo have in common. */
interface Tills {
  get(id: string): { readonly ask: { add(entry: Entry): Promise<number> } };
}

/** Makes three calls, of which the second is interrupted. The later payloads depend on the earlier replies. */
async function addThree(
  entities: (type: typeof Till) => Tills,
  id: string,
  stage: CallStage,
): Promise<number> {
  const { type, ...fault } = callStages[stage];
  const till = entities(Till).get(id).ask;
  const first = await till.add({ cents: 1 });
  const second = await entities(type)
    .get(`${id}/second`)
    .ask.add({ cents: first + 1, ...fault });
  return till.add({ cents: second + 1 });
}

/** The input selects the scenario: `call-STAGE`, `undo-STAGE`, `undo-effect` or `refusal`. */
async function runPurchase(environment: Environment, run: PurchaseRun, input: string): Promise<unknown> {
  const [scenario, stage] = input.split('-') as [string, CallStage | 'effect'];
  const till = run.entities(Till).get(run.id).ask;
  await till.add(
    { cents: 100 },
    { undo: (sum, { entities }) => entities(Till).get(run.id).ask.add({ cents: -sum }) },
  );
  if (scenario === 'refusal') {
    const outcome = await till
      .add({ cents: 1, fault: 'refuses' })
      .catch((error: unknown) => isRefusal(error, Till, 'closed') && error.details);
    await run.until('approve');
    return outcome;
  }
  if (scenario === 'call' && stage !== 'effect') return addThree((type) => run.entities(type), run.id, stage);
  await run.step('ship', stepBody(environment, run.id, 'ship'), {
    ...(stage === 'failed' && noRetry),
    async undo(_, context) {
      if (stage !== 'effect') return addThree(context.entities, run.id, stage);
      await context.entities(Till).get(run.id).ask.add({ cents: 1 });
      return stepBody(environment, run.id, 'notify', never)(context);
    },
  });
  throw run.cancel('out of stock');
}

export function installPurchases(
  cluster: ClusterManager,
  store: StateStoreFactory,
  environment: Environment,
) {
  const { version } = environment;
  const options = { store, stateLoss: 'accepted', shards: 2 } as const;
  const hostTills = (type: typeof Till) => cluster.entities(tillEntity(type, environment), options);
  const hostRuns = (type: typeof Purchase) =>
    workflows(
      cluster,
      workflow(type, (run, input) => runPurchase(environment, run, input)),
      options,
    );
  if (version >= 2) hostTills(Depot);
  if (version === 3) hostTills(Vault);
  return {
    tills: hostTills(Till),
    purchases: hostRuns(Purchase),
    preorders: version === 2 ? workflows(cluster, Preorder) : hostRuns(Preorder),
  };
}
