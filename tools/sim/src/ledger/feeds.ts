// Entities that flood a run of their own through the outbox, and then cancel it. They run beside the generated runs,
// under the same faults. The `reader` acknowledges each message with a call, and its undo makes one too. The `sleeper`
// takes no message, has no undo, and its step is renamed by each release.
import type { ClusterManager, EntityHandle } from '@actor/cluster';
import { ask, type Entity, protocol, type RunEnded, type Runtime, type StateStore, tell } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { RandomStream } from '@actor/core/testkit';
import { type Engine, strict } from './engine.ts';
import type { Ledger } from './ledger.ts';
import { untilAnswered } from './outbox-sender.ts';
import type { Release } from './program.ts';

interface FeedState {
  readonly sent: string[];
  /** The acknowledgements, the call of the undo and the end of the run, in the order of their arrival. */
  readonly heard: string[];
}

const FedRun = protocol('fed-run', { run: ask<void>(), note: tell<string>() });
export const Feed = protocol('feed', {
  send: ask<'messages' | 'cancel'>(),
  hear: ask<string>(),
  ended: tell<RunEnded>(),
  heard: ask<void, readonly string[]>(),
});

/** A run holds only three of these messages. */
const [notes, noteBytes] = [['1', '2', '3', '4', '5', '6'], 40_000];
const cancelWithinMs = 12_000;
const pollMs = 500;

const createFeed = ({ core }: Engine): Entity<(typeof Feed)['messages'], FeedState, void> =>
  core.durable(Feed, {
    state: (): FeedState => ({ sent: [], heard: [] }),
    on: {
      send(ctx, what) {
        if (ctx.state.sent.includes(what)) return;
        ctx.state.sent.push(what);
        const run = ctx.outbox(FedRun, ctx.entityId ?? '');
        if (what === 'cancel') return run.cancel('the feed said so');
        run.start(undefined, { onEnd: 'ended' });
        for (const note of notes) run.tell.note(note.padEnd(noteBytes));
      },
      hear: ({ state }, what) => void state.heard.push(what),
      ended: ({ state }, end) => void state.heard.push(end.state),
      heard: ({ state }) => state.heard,
    },
  });

export function hostFeeds(
  cluster: ClusterManager,
  {
    engine,
    ledger,
    release,
  }: { readonly engine: Engine; readonly ledger: Ledger; readonly release: Release },
  stores: { readonly runs: () => StateStore; readonly feeds: () => StateStore },
): void {
  const { workflow, workflows } = engine.workflow;
  const stepName = `open-${release.version}-${release.hasReorders}`;
  const code = workflow(
    FedRun,
    async (run) => {
      if (run.id === 'sleeper') {
        await run.step(stepName, () => ledger.count('steps that each release renames'));
        return run.sleep('nap', 86_400_000);
      }
      await run.step('open', () => {}, {
        undo: (_, { entities }) => entities(Feed).get(run.id).ask.hear('undone'),
      });
      for (;;)
        await run
          .entities(Feed)
          .get(run.id)
          .ask.hear((await run.until('note')).payload.trim());
    },
    strict,
  );
  workflows(cluster, code, { store: stores.runs, shards: 2, stepsMax: 1 });
  cluster.entities(createFeed(engine), { store: stores.feeds, shards: 2 });
}

interface FeedOptions {
  readonly feeds: EntityHandle<typeof Feed>;
  readonly ledger: Ledger;
  readonly runtime: Runtime;
  readonly random: RandomStream;
}

/** Resolves when both runs have ended. The caller reports it if they never do. */
export async function driveFeeds({ feeds, ledger, runtime, random }: FeedOptions): Promise<void> {
  const drive = async (id: string, expected: readonly string[]): Promise<void> => {
    const { ask: call } = feeds.get(id);
    const own = random.fork(id);
    const untilHeard = async (count: number): Promise<readonly string[]> => {
      for (; ; await pause(runtime, pollMs)) {
        const heard = await untilAnswered(runtime, () => call.heard());
        if (heard.length >= count) return heard;
      }
    };
    await pause(runtime, own.below(2_500));
    await untilAnswered(runtime, () => call.send('messages'));
    await (id === 'reader' ? untilHeard(notes.length) : pause(runtime, own.below(cancelWithinMs)));
    await untilAnswered(runtime, () => call.send('cancel'));
    const heard = await untilHeard(expected.length);
    if (heard.join() === expected.join()) ledger.count('flooded runs cancelled');
    else
      ledger.violate('message', undefined, `The feed "${id}" heard ${heard.join()}, not ${expected.join()}.`);
  };
  await Promise.all([drive('reader', [...notes, 'undone', 'cancelled']), drive('sleeper', ['cancelled'])]);
}
