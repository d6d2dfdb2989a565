// In runs with Raft, users also write to and read from one replicated log. No acknowledged line may be lost
// or duplicated. Each user also draws numbers from a durable counter with reliable asks, and must get each number once.
import { type Client, connect, isActorError, reliable } from '@actor/client';
import { type ClusterManager, replicatedState } from '@actor/cluster';
import { ask, type ContextOf, durable, FeedSource, protocol, stream, tell } from '@actor/core';
import { z } from 'zod';
import type { Access } from '../../src/index.ts';
import type { SimulatedGateway } from '../internet.ts';
import { collectStream } from '../world.ts';
import { workUntilMs } from './scenario.ts';
import type { Shared } from './shared.ts';

const Log = protocol('log', {
  post: tell(z.string()),
  say: ask(z.string()),
  all: ask(undefined, z.array(z.string())),
  lines: stream(z.number(), z.tuple([z.number(), z.string()])),
});

const Counter = protocol('counter', { draw: ask(undefined, z.number()) });
const counter = durable(Counter, {
  state: () => ({ drawn: 0 }),
  on: { draw: (ctx) => (ctx.state.drawn += 1) },
});

function createLog() {
  const changes = new FeedSource<void>();
  const append = (ctx: ContextOf<typeof Log, { event: string }>, line: string): void => {
    ctx.record(line);
    ctx.afterCommit(() => changes.publish());
  };
  return durable(Log, {
    state: () => ({ lines: [] as string[] }),
    apply: (state, line: string) => void state.lines.push(line),
    on: {
      post: append,
      say: append,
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

export function exposeLog(cluster: ClusterManager, web: SimulatedGateway): void {
  const log = cluster.entities(createLog(), { store: replicatedState(), shards: 4 }).get('log');
  web.exposures.add(Log, { messages: ['post', 'say', 'lines'], to: () => log });
  const counters = cluster.entities(counter, { store: replicatedState(), shards: 4 });
  web.exposures.add(Counter, { messages: ['draw'], to: ({ user }: Access) => counters.get(user.subject) });
}

export class LogWriter {
  readonly client: Client;
  readonly #name: string;
  readonly #read: ReturnType<typeof collectStream<[number, string]>>;
  readonly #acknowledged: string[] = [];
  /** Lines whose ask failed with the outcome `none`. */
  readonly #notRun: string[] = [];
  readonly #failedPosts: unknown[] = [];
  /** The replies or errors of the reliable asks with each key. Every key is sent twice. */
  readonly #draws: unknown[][] = [];
  #posts = 0;

  constructor({ simulation, internet }: Shared, name: string) {
    const runtime = simulation.runtime(name);
    const WebSocket = internet.socketClass(runtime);
    this.#name = name;
    this.client = connect({ url: 'http://shop.test', token: name, runtime, WebSocket, onError: () => {} });
    const log = this.client.ref<typeof Log>('log');
    this.#read = collectStream(log.stream.lines(0, { resume: (last) => last?.[0] ?? 0 }));
    const write = (): void => {
      this.#posts += 1;
      const [posted, said] = [`${name} posts ${this.#posts}`, `${name} says ${this.#posts}`];
      reliable(log)
        .tell.post(posted)
        .then(
          () => this.#acknowledged.push(posted),
          (error) => this.#failedPosts.push(error),
        );
      log.ask.say(said).then(
        () => this.#acknowledged.push(said),
        (error) => isActorError(error) && error.outcome === 'none' && this.#notRun.push(said),
      );
      this.#draw();
      runtime.after(1_400 * runtime.random(), () => simulation.nowMs > workUntilMs || write());
    };
    write();
  }

  #draw(): void {
    const replies: unknown[] = [];
    const key = String(this.#draws.push(replies));
    const counted = reliable(this.client.ref<typeof Counter>('counter'));
    const draw = () =>
      counted.ask
        .draw(undefined, { key })
        .catch((error: unknown) => error)
        .then((reply) => replies.push(reply));
    void draw().then(draw);
  }

  async violations(cluster: ClusterManager): Promise<string[]> {
    const lines = await cluster.entities(Log).get('log').ask.all();
    const posts = this.#acknowledged.filter((line) => line.includes('posts'));
    const read = this.#read.values.map(([, line]) => line);
    const drawn = new Set(this.#draws.map(([first]) => first));
    const problems = {
      'the replies for one key are missing or differ': this.#draws.filter(
        ([first, second]) => typeof first !== 'number' || first !== second,
      ),
      'reliable asks skipped numbers': this.#draws.map((_, at) => at + 1).filter((n) => !drawn.has(n)),
      'lines are duplicated': lines.filter((line, at) => lines.indexOf(line) !== at),
      'reliable tells failed': this.#failedPosts,
      'reliable tells are not acknowledged': posts.length === this.#posts ? [] : [this.#posts - posts.length],
      'acknowledged lines are lost': this.#acknowledged.filter((line) => !lines.includes(line)),
      'asks ran despite the outcome none': this.#notRun.filter((line) => lines.includes(line)),
      'the stream failed': this.#read.error === undefined ? [] : [this.#read.error],
      'the stream differs from the log':
        read.join() === lines.join() ? [] : [`${read.length} of ${lines.length} lines`],
    };
    return Object.entries(problems)
      .filter(([, examples]) => examples.length > 0)
      .map(([problem, examples]) => `log: for ${this.#name}, ${problem}: ${examples.map(String).join(', ')}`);
  }
}
