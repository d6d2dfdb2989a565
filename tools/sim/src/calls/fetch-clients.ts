// Calls the shop through the fetch client, from outside the cluster, and records how each call ends.
import { type FetchClient, fetchClient } from '@actor/client/fetch';
import { isActorError } from '@actor/core';
import type { RandomStream, SimulatedRuntime } from '@actor/core/testkit';
import { type CallRecord, isForLedger, judgeCall, judgeRead, type ReadRecord } from './call-model.ts';
import { LoadBalancer } from './load-balancer.ts';
import type { Ledger, OrderRun, ShopObserver } from './shop.ts';

const ids = ['a', 'b', 'c'];
const kinds = ['add', 'add', 'plain add', 'plain add', 'note', 'run', 'run', 'tip', 'run note'] as const;
const patient = { timeoutMs: 60_000 };
/** The codes with which a gateway rejects a call before it sends anything. */
const gatewayCodes = ['ACTOR_UNAUTHENTICATED', 'ACTOR_REFUSED'];

/** The counts that must not stay at zero over many runs. */
export const callSituations = [
  'calls that end with none in the cluster',
  'calls that end with none and ACTOR_UNAUTHENTICATED',
  'calls that end with unknown',
  'calls that end with refused',
  'duplicated requests',
  'lost responses',
  'reads',
  ...kinds.map((kind) => `successful calls of ${kind}`),
];

export class FetchClients implements ShopObserver {
  readonly counts: Record<string, number> = {};
  readonly balancer: LoadBalancer;
  readonly #runtime: SimulatedRuntime;
  readonly #random: RandomStream;
  readonly #calls: CallRecord[] = [];
  readonly #reads: ReadRecord[] = [];
  readonly #stepKeys = new Map<number, Set<string>>();
  readonly #pending: Promise<void>[] = [];

  constructor(runtime: SimulatedRuntime, random: RandomStream) {
    this.#runtime = runtime;
    this.#random = random;
    this.balancer = new LoadBalancer(runtime, random.fork('balancer'), (name) => this.#count(name));
  }

  recordStep(call: number, key: string): void {
    this.#stepKeys.set(call, (this.#stepKeys.get(call) ?? new Set<string>()).add(key));
  }

  recordAdd(call: number, activation: object): void {
    this.#calls[call]?.activations.add(activation);
  }

  /** Starts a call or a read. It belongs to the clients' process, and so outlives any node. */
  step(): void {
    this.#runtime.input(0, () => {
      const id = this.#random.pick(ids);
      const done = this.#random.chance(0.15) ? this.#read(id).catch(requireActorError) : this.#call(id);
      // `finish` reports the failure.
      done.catch(() => {});
      this.#pending.push(done);
    });
  }

  /** Waits for the open calls, makes calls that must succeed, and returns what is wrong with ledgers and with runs. */
  async finish(): Promise<{ readonly ledgers: string[]; readonly runs: string[] }> {
    this.balancer.isLossy = false;
    await Promise.all(this.#pending);
    // A request whose client has given up may still be on its way.
    await new Promise<void>((resolve) => this.#runtime.after(6_000, resolve));
    const final = new Map<string, readonly number[]>();
    for (const id of ids) {
      await this.#client().ref<typeof Ledger>('ledger', id).reliable.tell.note(-1, patient);
      final.set(id, await this.#client().ref<typeof Ledger>('ledger', id).read.entries(undefined, patient));
    }
    await this.#client().ref<typeof OrderRun>('order', 'last').reliable.ask.run(-1, patient);
    const positionsOf = ({ id, number }: CallRecord): number[] =>
      final.get(id)?.flatMap((entry, at) => (entry === number ? at : [])) ?? [];
    return {
      ledgers: [
        ...this.#calls.filter(isForLedger).flatMap((call) => judgeCall(call, positionsOf(call)) ?? []),
        ...this.#reads.flatMap((read) => judgeRead(read, final.get(read.id) ?? []) ?? []),
      ],
      runs: this.#calls
        .filter((call) => !isForLedger(call))
        .flatMap((call) => judgeCall(call, [...(this.#stepKeys.get(call.number) ?? [])]) ?? []),
    };
  }

  #client(isDuplicated = false): FetchClient {
    return fetchClient({
      url: 'http://shop.example/actors',
      runtime: this.#runtime,
      token: () => (this.balancer.isLossy && this.#random.chance(0.15) ? 'expired' : 'ada'),
      fetch: (url, init) => this.balancer.fetch(url, init, isDuplicated),
    });
  }

  async #call(id: string): Promise<void> {
    const random = this.#random;
    const [number, kind] = [this.#calls.length, random.pick(kinds)];
    const call: CallRecord = { number, kind, id, isDuplicated: random.chance(0.15), activations: new Set() };
    this.#calls.push(call);
    const client = this.#client(call.isDuplicated);
    const [ledger, order] = [
      client.ref<typeof Ledger>('ledger', id),
      client.ref<typeof OrderRun>('order', id),
    ];
    const timeoutMs = random.pick([50, 500, 3_000, 15_000, 15_000]);
    const options = { timeoutMs, key: random.chance(0.3) ? `key-${number}` : undefined };
    const send = {
      add: () => ledger.reliable.ask.add(number, options),
      'plain add': () => ledger.ask.add(number, { timeoutMs }),
      note: () => ledger.reliable.tell.note(number, options),
      run: () => order.reliable.ask.run(number, options),
      tip: () => order.reliable.ask.tip(number, options),
      'run note': () => order.reliable.tell.note(number, options),
    }[kind];
    try {
      [call.reply, call.ending] = [await send(), 'done'];
      this.#count(`successful calls of ${kind}`);
    } catch (error) {
      if (!isActorError(error)) throw error;
      call.reply = error.refusal?.name ?? error.code;
      call.ending = call.reply === 'unlucky' ? 'refused' : error.outcome;
      this.#count(`calls that end with ${call.ending}`);
      if (call.ending !== 'none') return;
      this.#count(`calls that end with none and ${error.refusal?.name ?? error.code}`);
      if (!gatewayCodes.includes(error.code)) this.#count('calls that end with none in the cluster');
    }
  }

  async #read(id: string): Promise<void> {
    const acknowledged = this.#calls
      .filter((call) => call.id === id && call.ending === 'done' && isForLedger(call))
      .map(({ number }) => number);
    const entries = await this.#client().ref<typeof Ledger>('ledger', id).read.entries();
    this.#reads.push({ id, acknowledged, entries });
    this.#count('reads');
  }

  #count(name: string): void {
    this.counts[name] = (this.counts[name] ?? 0) + 1;
  }
}

function requireActorError(error: unknown): void {
  if (!isActorError(error)) throw error;
}
