// A simulated browser tab. It watches the views of one document at a time. While its user works, it writes to that
// document and is reloaded often.
import { type Client, type ClientRef, reliable } from '@actor/client';
import { live } from '@actor/client/live';
import { isActorError } from '@actor/core';
import type { RandomStream, SimulatedRuntime } from '@actor/core/testkit';
import { faultsFromMs } from '../scenario.ts';
import { type Document, documentIds, type Query, type Verb } from './contract.ts';
import { Reader, selectView } from './reader.ts';
import { workEndMsOf } from './scenario.ts';
import type { Shared } from './shared.ts';
import type { Position } from './store-history.ts';
import { Uplink } from './uplink.ts';
import { watch, type Watcher } from './watch.ts';

const callOptions = { timeoutMs: 3_000 };

export class Page implements Watcher {
  readonly name: string;
  readonly #shared: Shared;
  readonly #user: string;
  readonly #runtime: SimulatedRuntime;
  readonly #random: RandomStream;
  readonly #allReaders: readonly Reader[];
  #uplink: Uplink;
  #documentId: string = documentIds[0];
  #unsubscribers: (() => void)[] = [];

  constructor(shared: Shared, name: string, user: string, queries: readonly Query[]) {
    this.name = name;
    this.#shared = shared;
    this.#user = user;
    this.#runtime = shared.simulation.runtime(name);
    this.#random = shared.simulation.random(name);
    const uplink = (): Uplink => this.#uplink;
    this.#allReaders = documentIds.flatMap((documentId) =>
      queries.map((query) => new Reader(shared, { kind: 'page', name, user, documentId, query, uplink })),
    );
    this.#uplink = this.#connect();
    this.#watch();
  }

  get readers(): readonly Reader[] {
    return this.#allReaders.filter(({ options }) => options.documentId === this.#documentId);
  }

  /** Performs a random action about every `everyMs`, until the users stop working. */
  work(everyMs: number): void {
    const { simulation, scenario } = this.#shared;
    this.#runtime.after(this.#random.exponential(everyMs), () => {
      if (simulation.nowMs > workEndMsOf(scenario)) return;
      Promise.resolve(this.#pickAction()()).catch((error: unknown) => {
        if (!isActorError(error) && error !== 'cancelled')
          this.#shared.findings.fail('survival', String(error));
      });
      this.work(everyMs);
    });
  }

  /** Takes the page offline once during the faults, often for longer than its session lasts. */
  planOutage(): void {
    const { simulation, scenario } = this.#shared;
    const fromMs = this.#random.between(faultsFromMs, scenario.calmMs - 5_000);
    const forMs = this.#random.between(500, scenario.calmMs + 2_000 - fromMs);
    this.#runtime.after(fromMs - simulation.nowMs, () => this.#uplink.goOffline(forMs));
  }

  /** Reloads the page, and opens the first document. */
  restart(): void {
    this.#reload(documentIds[0]);
  }

  async readAll(): Promise<boolean> {
    const views = live(this.#document);
    const reads = this.readers.map((reader) => reader.read(selectView(views, reader.options.query)));
    return (await Promise.all(reads)).every(Boolean);
  }

  /** Adds a line, and checks the page's views when the reply arrives. */
  write(how: 'save' | 'append' | 'post', verb: Verb = 'add', subject = this.#user): Promise<void> {
    const line = this.#shared.newLine(verb, subject);
    const history = this.#history;
    const call =
      how === 'post'
        ? reliable(this.#document).tell.post(line, callOptions)
        : this.#document.ask[how](line, callOptions);
    return this.#checkReply(call, () => history.acknowledgeLine(line));
  }

  close(): Promise<void> {
    this.#unwatch();
    return this.#client.close();
  }

  get #client(): Client {
    return this.#uplink.client;
  }

  get #document(): ClientRef<typeof Document> {
    return this.#client.ref<typeof Document>('document', this.#documentId);
  }

  get #history() {
    return this.#shared.historyOf(`document/${this.#documentId}`);
  }

  #connect(): Uplink {
    const uplink: Uplink = new Uplink(this.#shared, this.#runtime, this.#user, () => {
      if (uplink === this.#uplink) for (const reader of this.readers) reader.onDial();
    });
    return uplink;
  }

  #pickAction(): () => unknown {
    const random = this.#random;
    const { ask } = this.#document;
    const line = (...verbs: Verb[]): string => this.#shared.newLine(random.pick(verbs), this.#user);
    const how = random.pick(['save', 'save', 'append', 'append', 'post'] as const);
    const weighted: [weight: number, action: () => unknown][] = [
      [20, () => this.write(how)],
      [2, () => this.write(how, random.pick(['revoke', 'restore', 'restore']), random.pick(['ada', 'bob']))],
      [1, () => this.write(how, 'poison')],
      [1, () => this.write(random.pick(['save', 'append']), 'rejected')],
      [3, () => ask.tryOut(line('draft', 'rejected'), callOptions)],
      [1, () => ask.crash(line('draft'), callOptions)],
      [4, () => ask.forward(line('add', 'add', 'draft'), callOptions)],
      [1, () => this.#erase()],
      [1, () => this.#cancelWrite()],
      [2, () => this.readAll()],
      [2, () => this.#navigate()],
      [4, () => this.#reload(this.#documentId)],
    ];
    return random.pick(weighted.flatMap(([weight, action]) => Array.from({ length: weight }, () => action)));
  }

  #checkReply(call: Promise<void>, acknowledge: () => Position): Promise<void> {
    const [client, documentId] = [this.#client, this.#documentId];
    return call.then(() => {
      const position = acknowledge();
      if (client !== this.#client || documentId !== this.#documentId) return;
      for (const reader of this.readers) reader.onOwnWrite(position);
    });
  }

  async #erase(): Promise<void> {
    const history = this.#history;
    const since = history.acknowledged;
    const call = this.#document.ask.erase(undefined, callOptions);
    await this.#checkReply(call, () => history.acknowledgeDeletion(since));
    this.#shared.findings.count('delete');
  }

  #cancelWrite(): Promise<void> {
    const controller = new AbortController();
    this.#runtime.after(this.#random.between(0, 80), () => controller.abort('cancelled'));
    this.#shared.findings.count('ask cancelled');
    return this.#document.ask.save(this.#shared.newLine('add', this.#user), { signal: controller.signal });
  }

  /** Opens the other document with the same client. */
  #navigate(): void {
    this.#shared.findings.count('watch cancelled');
    this.#unwatch();
    this.#documentId = documentIds[this.#documentId === documentIds[0] ? 1 : 0];
    this.#watch();
  }

  #reload(documentId: string): void {
    this.#shared.findings.count('page reload');
    void this.close();
    this.#uplink = this.#connect();
    this.#documentId = documentId;
    this.#watch();
  }

  #watch(): void {
    this.#unsubscribers = this.readers.map((reader) => watch(reader, live(this.#document), this.#runtime));
  }

  #unwatch(): void {
    for (const unsubscribe of this.#unsubscribers.splice(0)) unsubscribe();
  }
}
