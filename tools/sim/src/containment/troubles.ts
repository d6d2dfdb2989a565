// The troublemakers of `pnpm sim containment`. Each names the only users that it may harm.
import { isActorError, reliable } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import { boardWriteMs, profileCapacity } from './deployment.ts';
import type { JobKind } from './jobs.ts';
import { range, type Traffic } from './traffic.ts';
import { profileCount, type User } from './users.ts';

interface Trouble {
  /** The user whose entity or store really gets more work than it can do. */
  readonly saturates?: User;
  /** The longest time for which it does. The default is until the traffic is stopped. */
  readonly saturatesForMs?: number;
  /** True if the trouble lasts until the fixed release is deployed. */
  readonly needsFix?: boolean;
  /** Makes trouble until the traffic is stopped. It rejects if the troublemaker itself is treated wrongly. */
  run(traffic: Traffic): Promise<unknown>;
  /** Runs after the deploy. */
  afterFix?(traffic: Traffic): Promise<unknown>;
  /** Runs a minute after the trouble has ended, and rejects unless the troublemaker's work has recovered too. */
  check?(traffic: Traffic): Promise<void>;
}

const ignore = (): void => {};
const idsOf = (prefix: string, count: number): readonly string[] =>
  range(count).map((at) => `${prefix}-${at}`);
/** The options of the calls that set a trouble up, which must outlast a crash. */
const patiently = { timeoutMs: 60_000 };

function requireEqual(what: string, actual: unknown, expected: unknown): void {
  if (actual !== expected) throw new Error(`${what}: ${String(actual)} instead of ${String(expected)}.`);
}

/** Accepts the failure of a call that a full backlog, or a node's failure, has prevented. */
function requireRetryable(error: unknown): void {
  if (isActorError(error) && (error.retryable || error.code === 'ACTOR_ASK_TIMEOUT')) return;
  throw new Error(`A sender was told not to retry: ${messageOf(error)}`);
}

async function sumSent({ handles }: Traffic, ids: readonly string[]): Promise<number> {
  const counts = await Promise.all(ids.map((id) => handles.devices.get(id).ask.sent()));
  return counts.reduce((sum, count) => sum + count, 0);
}

/** Lets devices send readings for which the tenant throws. */
function failingSenders(name: string, senders: number, count: number): Trouble {
  const ids = idsOf(name, senders);
  return {
    needsFix: true,
    async run(traffic) {
      for (const id of ids) {
        const { ask } = traffic.handles.devices.get(id);
        await Promise.all([
          ask.report({ group: name, isOld: true, count }).catch(requireRetryable),
          traffic.sleep(50),
        ]);
      }
    },
    async check(traffic) {
      const counted = await traffic.handles.tenants.get('acme').ask.total(name);
      requireEqual('Counted readings of old devices', counted, await sumSent(traffic, ids));
    },
  };
}

/** Starts runs from their feeds, and sends each more messages than it can hold. */
async function startFullRuns({ handles }: Traffic, ids: readonly string[], kind: JobKind): Promise<void> {
  for (const id of ids) {
    const { ask } = reliable(handles.feeds.get(id));
    await ask.start(kind, patiently);
    if (kind !== 'renamed') await ask.push(fullRunMessages, patiently);
  }
}

async function cancelRuns({ handles }: Traffic, ids: readonly string[]): Promise<void> {
  for (const id of ids) await reliable(handles.feeds.get(id)).ask.cancel(undefined, patiently);
}

async function requireCancelled({ handles }: Traffic, ids: readonly string[]): Promise<void> {
  for (const id of ids)
    requireEqual(`The ends of ${id}`, (await handles.feeds.get(id).ask.read()).ends.join(), 'cancelled');
}

const stalledWritesMax = 20;
const fullRunMessages = 45;
const archivers = idsOf('archiver', 24);
const undoingRuns = idsOf('undoing', 300);
const [stuckRuns, fedRuns, renamedRuns] = [idsOf('stuck', 3), idsOf('fed', 3), idsOf('renamed', 3)];

export const troubles: Readonly<Record<string, Trouble>> = {
  'slow write': {
    saturates: 'board',
    saturatesForMs: (stalledWritesMax + 2) * boardWriteMs,
    run: ({ deployment, random }) =>
      Promise.resolve(deployment.stallBoard(random.between(6, stalledWritesMax) * boardWriteMs)),
  },
  'short timeouts': {
    run(traffic) {
      const { ask } = traffic.handles.rooms.get('lobby');
      return traffic.inLoops(1, async () => {
        await ask.say(undefined, { timeoutMs: traffic.random.pick([1, 500, 2_600, 3_000]) }).catch(ignore);
        await traffic.sleep(1_000);
      });
    },
  },
  'flood of one entity': {
    run(traffic) {
      const { ask } = traffic.handles.rooms.get('flooded');
      return traffic.atRate(traffic.random.pick([15, 50]), () => ask.say().catch(ignore));
    },
  },
  'flood of a shared entity': {
    saturates: 'room',
    run(traffic) {
      const { ask } = traffic.handles.rooms.get('lobby');
      return traffic.atRate(traffic.random.pick([15, 50]), () => ask.say().catch(ignore));
    },
  },
  'flood of a store': {
    saturates: 'profile',
    run(traffic) {
      const { random, handles } = traffic;
      const name = random.pick(['visit', 'order'] as const);
      return traffic.atRate(3 * profileCapacity, () =>
        handles.profiles
          .get(`${random.below(profileCount)}`)
          .ask[name]()
          .catch(ignore),
      );
    },
  },
  'failing senders': failingSenders('old', 300, 1),
  'backlog of failing senders': failingSenders('talkative', 24, 500),
  'absent receiver': {
    needsFix: true,
    async run({ handles: { devices } }) {
      for (const id of archivers) await devices.get(id).ask.archive(500).catch(requireRetryable);
      await reliable(devices.get('alarm')).ask.archiveLater(undefined, patiently);
    },
    async check(traffic) {
      requireEqual('Alerts of the reminder', await sumSent(traffic, ['alarm']), 1);
      const archived = await traffic.handles.archives.get('acme').ask.total();
      requireEqual('Archived messages', archived, await sumSent(traffic, [...archivers, 'alarm']));
    },
  },
  'waiting undos': {
    needsFix: true,
    run: ({ handles }) =>
      Promise.all(undoingRuns.map((id) => handles.jobs.get(id).start('waiting-undo', patiently))),
    async check({ handles }) {
      for (const id of undoingRuns)
        requireEqual(`The state of ${id}`, (await handles.jobs.get(id).status()).state, 'cancelled');
    },
  },
  'full stuck runs': {
    async run(traffic) {
      await startFullRuns(traffic, stuckRuns, 'stuck');
      await traffic.sleep(20_000);
      await cancelRuns(traffic, stuckRuns);
    },
    check: (traffic) => requireCancelled(traffic, stuckRuns),
  },
  'full runs that call their feed': {
    run: (traffic) => startFullRuns(traffic, fedRuns, 'acknowledging'),
    async check({ handles }) {
      for (const id of fedRuns)
        requireEqual(
          `Handled messages of ${id}`,
          (await handles.feeds.get(id).ask.read()).acknowledged,
          fullRunMessages,
        );
    },
  },
  'changed code': {
    needsFix: true,
    run: (traffic) => startFullRuns(traffic, renamedRuns, 'renamed'),
    afterFix: (traffic) => cancelRuns(traffic, renamedRuns),
    check: (traffic) => requireCancelled(traffic, renamedRuns),
  },
};
