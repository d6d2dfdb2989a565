// Clients write to one room and read it, while their sockets are cut and stall, and the cluster has every fault that the simulator knows.
// @module-tag long
import { connect, isActorError, reliable } from '@actor/client';
import { replicatedState } from '@actor/cluster';
import { actor, ask, FeedSource, protocol, stream, tell } from '@actor/core';
import type { Simulation } from '@actor/core/testkit';
import { fileStorage, raft } from '@actor/raft';
import { simulate } from '@actor/testkit';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { Internet, SimulatedGateway } from './internet.ts';
import { reading } from './world.ts';

const Log = protocol('log', {
  post: tell(z.string()),
  say: ask(z.string()),
  all: ask(undefined, z.array(z.string())),
  lines: stream(z.number(), z.tuple([z.number(), z.string()])),
});

function logOf() {
  const changes = new FeedSource<void>();
  return actor(Log, {
    state: () => ({ lines: [] as string[] }),
    apply: (state, line: string) => void state.lines.push(line),
    on: {
      post: (ctx, line) => ctx.record(line).then(() => changes.publish()),
      say: (ctx, line) => ctx.record(line).then(() => changes.publish()),
      all: (ctx) => [...ctx.state.lines],
      async *lines(ctx, after) {
        await using changed = changes.open({ signal: ctx.signal, bufferMax: 1 });
        for (let at = after; !ctx.signal.aborted;) {
          const line = ctx.state.lines[at];
          if (line === undefined) await changed.next();
          else yield [(at += 1), line];
        }
      },
    },
  });
}

/** One user, who writes until the calm. `ran` is what was acknowledged, `notRun` what has failed with the outcome `none`. */
function userOf(name: string, internet: Internet, isCalm: () => boolean) {
  const runtime = internet.simulation.runtime(name);
  const client = connect({
    url: 'http://shop.test',
    token: name,
    runtime,
    WebSocket: internet.socketClass(runtime),
  });
  const log = client.ref<typeof Log>('log');
  const [ran, notRun, failed]: [string[], string[], unknown[]] = [[], [], []];
  const read = reading(log.stream.lines(0, { resume: (last) => last?.[0] ?? 0 }));
  const write = (count: number): void => {
    const [posted, said] = [`${name} posts ${count}`, `${name} says ${count}`];
    reliable(log)
      .tell.post(posted)
      .then(
        () => ran.push(posted),
        (error) => failed.push(error),
      );
    log.ask.say(said).then(
      () => ran.push(said),
      (error) => isActorError(error) && error.outcome === 'none' && notRun.push(said),
    );
    runtime.after(900 * runtime.random(), () => isCalm() || write(count + 1));
  };
  write(0);
  return { client, read, ran, notRun, failed };
}

function disturb(internet: Internet, simulation: Simulation, isCalm: () => boolean): void {
  const random = simulation.random('internet');
  const again = (): void => {
    internet.reset();
    const wire = internet.open[Math.floor(random.next() * 12)];
    if (!isCalm()) wire?.[random.next() < 0.15 ? 'stall' : 'cut']();
    internet.delayMs = 1 + 40 * random.next();
    simulation.after(300, again);
  };
  again();
}

const first = Number(process.env['SEED'] ?? 1);
const seeds = Array.from(
  { length: Number(process.env['RUNS'] ?? (process.env['SEED'] ? 1 : 2)) },
  (_, at) => first + at,
);

test.each(seeds)(
  'no acknowledged line is lost, none is there twice, and all read the same: seed %i',
  async (seed) => {
    let internet: Internet;
    let calm: AbortSignal | undefined;
    const users: ReturnType<typeof userOf>[] = [];
    await simulate({
      seed,
      replayCommand: `SEED=${seed} pnpm test:sim clients.sim`,
      config: { consensus: raft({ storage: fileStorage({ dir: 'data' }) }) },
      outside(simulation) {
        const isCalm = (): boolean => calm?.aborted === true;
        internet = new Internet(simulation);
        users.push(...['ada', 'bob', 'cy'].map((name) => userOf(name, internet, isCalm)));
        disturb(internet, simulation, isCalm);
      },
      async workload(process) {
        const { cluster, nodeId } = process;
        calm = process.calm;
        const log = cluster.entities(logOf(), { store: replicatedState(), shards: 4 }).get('log');
        const web = new SimulatedGateway(nodeId, {
          authenticate: ({ token = '' }) => ({ subject: token }),
          beatMs: 3_000,
          resumeMs: 8_000,
        });
        web.exposures.add(Log, { messages: ['post', 'say', 'lines'], to: () => log });
        internet.gateways.set(nodeId, web);
        await cluster.open(web);
      },
      async check({ cluster }) {
        const pass = (ms: number) => new Promise<void>((resolve) => internet.simulation.after(ms, resolve));
        await pass(20_000);
        const lines = await cluster.entities(Log).get('log').ask.all();
        expect(new Set(lines).size).toBe(lines.length);
        for (const { read, ran, notRun, failed } of users) {
          expect([failed, read.error]).toEqual([[], undefined]);
          expect(ran.length).toBeGreaterThan(20);
          expect(ran.filter((line) => !lines.includes(line))).toEqual([]);
          expect(notRun.filter((line) => lines.includes(line))).toEqual([]);
          expect(read.values.map(([, line]) => line)).toEqual(lines);
        }
        await Promise.all(users.map(({ client }) => client.close()));
        // As pings would, sooner or later.
        for (const wire of internet.open) if (wire.isStalled) wire.cut();
        await pass(10_000);
        for (const { service, runtime } of internet.gateways.values())
          if (!runtime.isDead)
            expect(service.inspect()).toMatchObject({ sessions: 0, relayed: 0, handshakes: 0 });
      },
    });
  },
);
