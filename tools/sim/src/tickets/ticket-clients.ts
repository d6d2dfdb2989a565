// Changes and queries tickets through any node, and checks each reply against the model. At the end, every
// due reminder must fire, and every query must match a scan that loads all tickets.
import type { FoundPage } from '@actor/cluster';
import { isActorError } from '@actor/core';
import type { RandomStream } from '@actor/core/testkit';
import { TicketModel, type Span } from './ticket-model.ts';
import type { Change, Content, Item, Program, Query, State, TicketCall } from './ticket.ts';

export interface TicketNode {
  readonly program: Program;
  readonly call: (call: TicketCall) => Promise<unknown>;
}

export interface TicketClientsOptions {
  /**
   * False if an entity loses its state when it moves. Then only the final scan determines the expected state.
   */
  readonly areKept: boolean;
  readonly broken: (why: string) => void;
}

/** The cluster after all faults have ended. */
export interface RecoveredCluster {
  readonly nodes: readonly TicketNode[];
  /** Returns the time on the clock that is furthest behind. */
  readonly wallMs: () => number;
  readonly pause: (ms: number) => Promise<void>;
}

/** A client's view of one ticket. */
interface TicketView {
  readonly id: string;
  step: number;
  /** The ticket's content, or undefined if it is known to be deleted. */
  content: Content | undefined;
  mayExpire: boolean;
}

/** The number of tickets in use. Occasionally one is retired, so that only its reminders can activate it. */
const ticketsMax = 24;
const retiredShare = 0.04;
const owners = ['ada', 'bob', 'cy'];
const sizes = 6;
const soonMaxMs = 3_000;
/** A delay that no clock reaches during a run. */
const neverMs = 400 * 86_400_000;
/**
 * The maximum lateness of a reminder. It is retried 20 s after its third failure, and a clock change is
 * detected within 10 s.
 */
const lateMaxMs = 45_000;
const triesMax = 10;
/** Error codes that no injected fault can cause. */
const unexpectedCodes = [
  'ACTOR_CONFIG_INVALID',
  'ACTOR_ASSERTION',
  'ACTOR_NOT_SERIALIZABLE',
  'ACTOR_STORAGE_CORRUPT',
] as const;

export class TicketClients {
  readonly #options: TicketClientsOptions;
  readonly #model = new TicketModel();
  /** The tickets that no client is currently changing. */
  readonly #idle: TicketView[] = [];
  #time = 0;
  #isModelExact: boolean;
  #usesOwnIndexes = true;

  constructor(options: TicketClientsOptions) {
    this.#options = options;
    this.#isModelExact = options.areKept;
  }

  /**
   * Makes one random change.
   * @throws ActorError if the call fails.
   */
  async change(node: TicketNode, random: RandomStream): Promise<void> {
    const [taken] =
      this.#idle.length < ticketsMax ? [] : this.#idle.splice(random.below(this.#idle.length), 1);
    const known = taken ?? { id: `t${this.#now()}`, step: 0, content: undefined, mayExpire: false };
    const { id } = known;
    const change = this.#drawChange(known, random);
    const { how, content, expireInMs } = change;
    const expires = expireInMs === undefined ? known.mayExpire : expireInMs !== null && expireInMs < neverMs;
    known.mayExpire ||= expires;
    const after = how === 'delete' ? undefined : content;
    const entry = this.#model.add(id, {
      began: this.#now(),
      possible: expires ? [after, undefined] : [after],
    });
    const mayBeGone =
      known.mayExpire ||
      this.#model.possible(id, { from: entry.began, until: entry.began }).includes(undefined);
    try {
      const wasThere = await this.#call<boolean>(node, { f: 'change', id, change });
      if (wasThere ? how === 'create' : !mayBeGone)
        this.#reportViolations([
          `ticket ${id} unexpectedly ${wasThere ? 'exists' : 'is missing'} at step ${change.step}`,
        ]);
      known.content = wasThere || how === 'create' ? after : undefined;
      known.mayExpire = known.content !== undefined && expires;
      if (known.content === undefined) entry.possible = [undefined];
      entry.confirmed = this.#now();
    } finally {
      // Stop using a ticket whose creation is unconfirmed, because it could take effect after any later
      // deletion.
      const isUsable = how !== 'create' || entry.confirmed !== undefined;
      if (isUsable && !random.chance(retiredShare)) this.#idle.push(known);
    }
  }

  /**
   * Makes one random query.
   * @throws ActorError if the call fails.
   */
  async query(node: TicketNode, random: RandomStream): Promise<void> {
    const { ids } = this.#model;
    const query = drawQuery(this.#usesOwnIndexes ? node.program : undefined, random);
    const what =
      ids.length === 0 ? 'find' : random.pick(['find', 'find', 'find', 'count', 'exists', 'look'] as const);
    if (what === 'find') return void (await this.#find(node, query));
    const from = this.#now();
    if (what === 'count') {
      const count = await this.#call<number>(node, { f: what, query });
      return this.#reportViolations(this.#model.checkCount(query, count, this.#since(from)));
    }
    const id = random.pick(ids.slice(-2 * ticketsMax));
    if (what === 'look') return void (await this.#readTicket(node, id));
    const exists = await this.#call<boolean>(node, { f: what, id });
    this.#reportViolations(this.#model.checkExists(id, exists, this.#since(from)));
  }

  /** Runs the final checks. Call this after all clients have stopped. */
  async finish(cluster: RecoveredCluster, random: RandomStream): Promise<void> {
    // When each owner serves queries for its own shards, it can use only the indexes of its own version.
    const isMixed = !this.#options.areKept && new Set(cluster.nodes.map(({ program }) => program)).size > 1;
    const nodes = cluster.nodes.filter(({ program }) => !isMixed || program === 1);
    this.#usesOwnIndexes = !isMixed;
    await this.#waitForDueReminders({ ...cluster, nodes }, random);
    const scan = async (id: string): Promise<void> => {
      const state = await withRetries(cluster, () => this.#readTicket(random.pick(nodes), id));
      // The ticket may still expire on a node whose clock is ahead.
      const mayExpire = (state?.expiresAtMs ?? Infinity) < cluster.wallMs() + neverMs / 2;
      this.#model.add(id, {
        began: this.#now(),
        confirmed: this.#now(),
        possible: mayExpire ? [state, undefined] : [state],
      });
    };
    await Promise.all(this.#model.ids.map(scan));
    this.#isModelExact = true;
    for (const node of nodes)
      for (let turn = 0; turn < 12; turn += 1) await withRetries(cluster, () => this.query(node, random));
  }

  /**
   * Waits for all due reminders and expiries. It uses queries, because activating an entity would trigger its
   * reminders.
   */
  async #waitForDueReminders(cluster: RecoveredCluster, random: RandomStream): Promise<void> {
    const dueMs = cluster.wallMs() + soonMaxMs;
    const isDue = (item: Item): boolean =>
      [item.ringsAtMs, item.expiresAtMs].some((atMs) => atMs !== null && atMs <= dueMs);
    for (let waitedMs = 0; ; waitedMs += 1_000) {
      const items = await withRetries(cluster, () =>
        this.#find(random.pick(cluster.nodes), { limit: 1_000 }),
      );
      const [late] = items.filter(isDue);
      if (late === undefined) return;
      if (waitedMs >= lateMaxMs)
        return this.#options.broken(
          `the reminder or expiry of ${JSON.stringify(late)} has not fired by ${cluster.wallMs()}`,
        );
      await cluster.pause(1_000);
    }
  }

  async #readTicket(node: TicketNode, id: string): Promise<State | undefined> {
    const from = this.#now();
    const seen = await this.#call<State>(node, { f: 'look', id });
    const state = seen.step === 0 ? undefined : seen;
    this.#reportViolations(this.#model.checkState(id, state, this.#since(from)));
    return state;
  }

  async #find(node: TicketNode, query: Query): Promise<readonly Item[]> {
    const from = this.#now();
    const pages: (readonly Item[])[] = [];
    let after: string | undefined;
    do {
      const { items, next } = await this.#call<FoundPage<Item>>(node, {
        f: 'find',
        query: { ...query, after },
      });
      pages.push(items as readonly Item[]);
      after = next;
    } while (after !== undefined);
    const items = pages.flat();
    if (node.program === 2 && items.some(({ tag }) => typeof tag !== 'string'))
      this.#options.broken('an item lacks its tag');
    this.#reportViolations(this.#model.checkPages(query, pages, this.#since(from)));
    return items;
  }

  async #call<T>(node: TicketNode, call: TicketCall): Promise<T> {
    try {
      return (await node.call(call)) as T;
    } catch (error) {
      if (unexpectedCodes.some((code) => isActorError(error, code)))
        this.#options.broken(`${JSON.stringify(call)}: ${String(error)}`);
      throw error;
    }
  }

  #drawChange(known: TicketView, random: RandomStream): Change {
    const drawTime = (soonShare: number): number | null | undefined =>
      random.chance(soonShare)
        ? random.below(random.pick([1, 300, soonMaxMs]))
        : random.pick([undefined, undefined, null, neverMs]);
    const how = random.chance(1 / 9) ? 'delete' : random.chance(0.25) ? 'transaction' : 'update';
    const other = { stamp: this.#now(), owner: random.pick(owners), size: random.below(sizes) };
    return {
      step: (known.step += 1),
      how: known.content === undefined ? 'create' : how,
      // Sometimes keep the same content, because a write with unchanged fields skips the index update.
      content: random.chance(0.3) ? (known.content ?? other) : other,
      ringInMs: drawTime(0.35),
      expireInMs: drawTime(0.1),
    };
  }

  #reportViolations(violations: readonly string[]): void {
    if (this.#isModelExact) for (const why of violations) this.#options.broken(why);
  }

  #now(): number {
    return (this.#time += 1);
  }

  #since(from: number): Span {
    return { from, until: this.#now() };
  }
}

/** Returns a random query: by id, by the index that both versions share, or by this version's own index. */
function drawQuery(program: Program | undefined, random: RandomStream): Query {
  const page = { limit: random.pick([7, 1_000, 1_000]), descending: random.chance(0.5) };
  const size = { from: random.below(3), before: sizes - random.below(3) };
  const own = program === 1 ? {} : { tag: random.pick(['even', 'odd']) };
  const fixed = random.pick([
    undefined,
    { owner: random.pick(owners) },
    ...(program === undefined ? [] : [own, own]),
  ]);
  return fixed === undefined ? page : { ...page, where: { ...fixed, size }, orderBy: 'size' };
}

/** Retries a call, which may still overlap with the last shard move. */
async function withRetries<T>({ pause }: RecoveredCluster, call: () => Promise<T>): Promise<T> {
  for (let tries = 1; ; tries += 1) {
    try {
      return await call();
    } catch (error) {
      if (!isActorError(error) || tries === triesMax) throw error;
    }
    await pause(500);
  }
}
