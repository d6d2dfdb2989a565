// The random operations that the mixed workload's clients perform on plain actors. Each is recorded in the
// history.

import type { ActorRef, NodeId, SendResult } from '@actor/core';
import type { SimulatedProcess } from '../simulated-process.ts';
import { type ActorInstance, Relay, type Target, Worker, type WorkerMessages } from './contract.ts';
import { type AskSettings, MessageLog } from './message-log.ts';
import { type EdgeCaseValue, pickEdgeCaseValue } from './edge-case-values.ts';
import { readCountStream } from './count-streams.ts';

export interface OperationArgs {
  readonly process: SimulatedProcess;
  /** The mean time between two operations of a client, in milliseconds. */
  readonly everyMs: number;
  readonly workers: readonly string[];
  readonly shortLivedPaths: readonly string[];
  /** True if the entities have a store. */
  readonly isPersistent: boolean;
}

/** Sends random messages to plain actors on behalf of one client actor. */
export class ActorOperations {
  readonly #args: OperationArgs;
  readonly #log: MessageLog;
  readonly #refs = new Map<string, ActorRef<typeof Worker>>();

  constructor(args: OperationArgs, path: string) {
    this.#args = args;
    this.#log = new MessageLog(args.process, path);
  }

  /** Performs one randomly chosen operation. */
  performRandomOperation(): void {
    const { random } = this.#args.process;
    const what = random.next();
    if (what < 0.4) this.#sendRandomTells();
    else if (what < 0.45)
      this.#tellReliably(random.chance(0.7) ? this.#pickWorker() : this.#pickShortLived());
    else if (what < 0.8) this.#sendRandomAsk();
    else if (what < 0.9) readCountStream(this.#args.process, this.#log, this.#pickWorker());
    else if (what < 0.94) this.#sendRandomRelayedAsk();
    else if (what < 0.96) this.#tell('fail', this.#pickWorker());
    else this.#tell(random.chance(0.7) ? 'end' : 'fail', this.#pickShortLived());
  }

  /**
   * Asks every worker, all of which must reply in a healed cluster. The asks are sequential, so that no queue
   * overflows.
   */
  async askAllWorkers(): Promise<void> {
    const { process, workers } = this.#args;
    for (const nodeId of process.nodeIds) {
      for (const path of workers) {
        await this.#ask(this.resolveTarget(nodeId, path), { forMs: 0, timeoutMs: 2_000, isSure: true });
      }
    }
  }

  /** Asks which instance of a short-lived actor is currently at the path. */
  async askForInstance(nodeId: NodeId, path: string): Promise<ActorInstance> {
    const target = this.resolveTarget(nodeId, path);
    const id = this.#log.recordSent('ask', target.name);
    const timeoutMs = 1_000;
    return this.#log.trackAsk(id, { timeoutMs }, target.ref.ask.who({ id }, { timeoutMs }));
  }

  resolveTarget(nodeId: NodeId, path: string): Target<WorkerMessages> {
    const name = `${nodeId}/${path}`;
    let ref = this.#refs.get(name);
    if (ref === undefined) {
      const { process } = this.#args;
      ref = process.cluster.ref(Worker, process.addressOf(nodeId, path));
      this.#refs.set(name, ref);
    }
    return { ref, name };
  }

  pickShortLivedPath(): { readonly nodeId: NodeId; readonly path: string } {
    const { process, shortLivedPaths } = this.#args;
    return { nodeId: process.random.pick(process.nodeIds), path: process.random.pick(shortLivedPaths) };
  }

  /** Sends an ask that causes `hops` further nested asks. */
  sendRelayedAsk(hops: number, settings: AskSettings): Promise<number> {
    const { process } = this.#args;
    const { ref, name } = this.resolveTarget(process.random.pick(process.nodeIds), 'relay');
    const id = this.#log.recordSent('ask', name);
    const payload = { id, hops, timeoutMs: settings.timeoutMs, ...this.#randomPadding() };
    return this.#log.trackAsk(id, settings, ref.as(Relay).ask.pass(payload, settings));
  }

  #sendRandomRelayedAsk(): void {
    const { random } = this.#args.process;
    const [hops, timeoutMs] = [1 + random.below(4), random.pick([200, 1_000, 4_000])];
    this.sendRelayedAsk(hops, { timeoutMs, signal: new AbortController().signal }).catch(() => {});
  }

  /**
   * Returns random padding for one in ten messages, so that some messages exceed the size limit of a batch.
   */
  #randomPadding(): { readonly padding?: string } {
    const { random } = this.#args.process;
    return random.chance(0.1) ? { padding: '·'.repeat(random.below(1_500)) } : {};
  }

  /** Occasionally returns an unusual or unserializable value to attach to a message. */
  #randomEdgeCaseValue(): { readonly luggage?: EdgeCaseValue } {
    const { random } = this.#args.process;
    return random.chance(0.1) ? { luggage: pickEdgeCaseValue(random) } : {};
  }

  #pickWorker(): Target<WorkerMessages> {
    const { process, workers } = this.#args;
    return this.resolveTarget(process.random.pick(process.nodeIds), process.random.pick(workers));
  }

  #pickShortLived(): Target<WorkerMessages> {
    const { nodeId, path } = this.pickShortLivedPath();
    return this.resolveTarget(nodeId, path);
  }

  #sendRandomTells(): void {
    const { random } = this.#args.process;
    const target = random.chance(0.9) ? this.#pickWorker() : this.#pickShortLived();
    for (let count = 1 + random.below(6); count > 0; count -= 1) this.#tell('note', target);
  }

  #tell(method: 'note' | 'fail' | 'end', target: Target<WorkerMessages>): void {
    const id = this.#log.recordSent('tell', target.name);
    const result: SendResult = target.ref.tell[method]({
      id,
      ...this.#randomPadding(),
      ...this.#randomEdgeCaseValue(),
    });
    if (result !== 'accepted') this.#args.process.record({ kind: 'refused', id, result });
  }

  #tellReliably(target: Target<WorkerMessages>): void {
    const timeoutMs = this.#args.process.random.pick([200, 1_000, 5_000]);
    void this.#log.sendReliably(target, { timeoutMs });
  }

  #sendRandomAsk(): void {
    const { random } = this.#args.process;
    const forMs = random.chance(0.6) ? 0 : random.below(400);
    const timeoutMs = random.pick([20, 200, 1_000, 5_000]);
    const cancelMs = random.chance(0.15) ? random.below(300) : undefined;
    void this.#ask(this.#pickWorker(), { forMs, timeoutMs, isSure: false, cancelMs });
  }

  #ask(
    target: Target<WorkerMessages>,
    how: AskSettings & { readonly forMs: number; readonly cancelMs?: number | undefined },
  ): Promise<unknown> {
    const { forMs, timeoutMs, isSure, cancelMs } = how;
    const id = this.#log.recordSent('ask', target.name);
    const { runtime } = this.#args.process;
    const controller = new AbortController();
    if (cancelMs !== undefined) runtime.after(cancelMs, () => controller.abort(new Error('cancelled')));
    const { signal } = controller;
    const asked = target.ref.ask.question(
      { id, forMs, ...this.#randomPadding(), ...(isSure ? {} : this.#randomEdgeCaseValue()) },
      { timeoutMs, signal },
    );
    return this.#log.trackAsk(id, how, asked).catch(() => {});
  }
}
