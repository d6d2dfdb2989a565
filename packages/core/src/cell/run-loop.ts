// Decides what an actor does next. System commands, such as stop, take priority over the mailbox, and due
// timers alternate with messages. Nothing here throws to the dispatcher.

import type { Blueprint } from './blueprint.ts';
import { terminatedError } from '../contract/caller-errors.ts';
import type { StopReason } from '../contract/event.ts';
import type { Runnable } from '../kernel/dispatcher.ts';
import type { Kernel } from '../kernel/kernel.ts';
import { RingBuffer } from '../ring-buffer.ts';
import { isGracefulStop, type SystemCommand } from './system-command.ts';
import { TreeNode } from './tree-node.ts';
import { type ActorTimer, type TimerSpec, Timers } from './timers.ts';
import type { TriedView } from '../kernel/bridge.ts';

type Phase = 'new' | 'starting' | 'running' | 'restarting' | 'stopping' | 'stopped';

export abstract class RunLoop extends TreeNode implements Runnable {
  protected abstract readonly blueprint: Blueprint;
  declare protected phase: Phase;
  /** True while the actor is in the dispatcher's queue or is running. */
  declare isScheduled: boolean;

  constructor(kernel: Kernel, parent: TreeNode | undefined, name: string | undefined) {
    super(kernel, parent, name);
    this.phase = 'new';
    this.isScheduled = false;
  }

  /** Handles the next message. Returns false if there is none. */
  protected abstract handleNext(): boolean;
  protected abstract hasMessages(): boolean;
  /**
   * Adds an entry to the mailbox that holds the place of the timer's message until its turn comes. Returns
   * false if the mailbox is full.
   */
  protected abstract enqueueTimer(timer: ActorTimer): boolean;
  /** Runs a timer's callback or handles its message. */
  protected abstract handleTimer(spec: TimerSpec): void;
  /** Starts the actor with a new state. */
  protected abstract beginStart(): void;
  protected abstract handleCommand(order: SystemCommand): void;
  /** Gives the running handler or hook `stopTimeoutMs` to finish, and abandons it after that. */
  protected abstract startStopTimeout(): void;

  /** True if the actor is stopping or has stopped. */
  get isStoppingOrStopped(): boolean {
    return this.phase === 'stopping' || this.phase === 'stopped';
  }

  get isStopped(): boolean {
    return this.phase === 'stopped';
  }

  /** True if one of the actor's timers, or a watch of one of its views, prevents passivation. */
  get isKeptAlive(): boolean {
    return this.lazyFields?.timers?.keepAlive === true || this.lazyFields?.views?.isWatched === true;
  }

  /** True if the actor is starting or running, and has not begun to stop or restart. */
  get isRunning(): boolean {
    return this.phase === 'running' || this.phase === 'starting';
  }

  get isStarting(): boolean {
    return this.phase === 'starting';
  }

  tryViews(): readonly TriedView[] {
    return this.lazyFields?.views?.tryAll() ?? [];
  }

  get isHandling(): boolean {
    return !this.isStopped && (this.isAwaitingHandler || this.lazyFields?.pendingWork?.isPending === true);
  }

  get hasBackgroundWork(): boolean {
    return !this.isStopped && this.lazyFields?.pendingWork?.hasBackgroundWork === true;
  }

  get stopping(): AbortSignal {
    const stopping = (this.ensureLazyFields().stoppingController ??= new AbortController());
    return stopping === true ? AbortSignal.abort(terminatedError(this.address, 'stops')) : stopping.signal;
  }

  addStopCallback(body: () => void): () => void {
    const lazy = this.ensureLazyFields();
    if (lazy.stoppingController === true) body();
    else (lazy.stopCallbacks ??= new Set()).add(body);
    return () => void lazy.stopCallbacks?.delete(body);
  }

  /** Aborts `ctx.stopping` and runs the stop callbacks. */
  protected signalStopping(): void {
    const lazy = this.ensureLazyFields();
    const { stoppingController = true, stopCallbacks } = lazy;
    lazy.stoppingController = true;
    lazy.stopCallbacks = undefined;
    if (stoppingController !== true) this.abort(undefined, stoppingController);
    if (stopCallbacks !== undefined) for (const body of stopCallbacks) this.runListener(body);
  }

  protected isTearingDown(): boolean {
    return this.phase === 'stopping' || this.phase === 'restarting';
  }

  run(limit: number): number {
    const { kernel } = this;
    kernel.currentCaller = this;
    const work = this.tenure?.work;
    work?.begin();
    let count = 0;
    while (count < limit && !this.isAwaitingHandler) {
      const { lazyFields } = this;
      if (lazyFields?.commands !== undefined) this.runNextCommand(lazyFields.commands);
      else if (this.phase !== 'running') {
        if (this.phase !== 'new') break;
        this.beginStart();
      } else if (lazyFields?.timers === undefined || !this.runDueTimer(lazyFields.timers)) {
        if (!this.acceptsMessages || !this.handleNext()) break;
      }
      count += 1;
      if (!kernel.dispatcher.endItem(this.tenure !== undefined, this.isAwaitingHandler)) break;
    }
    this.lazyFields?.views?.values.touch();
    work?.end(count, this.isAwaitingHandler);
    kernel.currentCaller = undefined;
    this.isScheduled = false;
    this.scheduleIfReady();
    return count;
  }

  enqueueCommand(order: SystemCommand): void {
    if (this.phase === 'stopped') return;
    (this.ensureLazyFields().commands ??= new RingBuffer()).push(order);
    // Without a lease, the read is useless, and would only keep the mailbox from the entity's next owner.
    const isLost = order.kind === 'stop' && order.reason.kind === 'lease-lost';
    if (isLost && this.lazyFields?.readRunId === this.runId) this.abandonInvocation();
    if (!this.isScheduled && !this.isAwaitingHandler) this.schedule();
    if (order.kind === 'stop' || order.kind === 'retire') this.signalStopping();
    const setsDeadline = order.kind === 'stop' ? order.hasDeadline !== false : order.kind === 'verdict';
    if (setsDeadline && this.runId !== 0 && !this.isTearingDown()) {
      if (!isGracefulStop(order)) this.abort();
      this.startStopTimeout();
    }
  }

  announceStop(): void {
    if (!this.isStopped) this.signalStopping();
  }

  stop(reason: StopReason, hasDeadline = true): void {
    this.enqueueCommand({ kind: 'stop', reason, hasDeadline });
  }

  retire(reason: StopReason): boolean {
    const { pendingWork, stoppingController, stopCallbacks } = this.lazyFields ?? {};
    const isListening = stoppingController instanceof AbortController || (stopCallbacks?.size ?? 0) > 0;
    if (pendingWork?.hasBackgroundWork !== true || !isListening) return false;
    this.enqueueCommand({ kind: 'retire', reason });
    return true;
  }

  setPaused(isPaused: boolean): void {
    const { pendingWork } = this;
    if (pendingWork !== undefined) pendingWork.isPaused = isPaused;
    this.scheduleIfReady();
  }

  protected schedule(): void {
    this.isScheduled = true;
    this.kernel.dispatcher.schedule(this);
  }

  protected override scheduleIfReady(): void {
    if (this.isScheduled || this.isAwaitingHandler || this.phase === 'stopped') return;
    const hasMessage = this.phase === 'running' && this.acceptsMessages && this.hasMessages();
    const isDue =
      this.lazyFields?.timers?.hasDueTimers === true && this.phase === 'running' && !this.isPaused;
    if (hasMessage || this.lazyFields?.commands !== undefined || this.phase === 'new' || isDue)
      this.schedule();
  }

  private runNextCommand(commands: RingBuffer<SystemCommand>): void {
    const order = commands.shift();
    if (commands.length === 0) this.ensureLazyFields().commands = undefined;
    if (order !== undefined) this.handleCommand(order);
  }

  /** Runs a due timer. Returns false if no timer is due or a message has priority. */
  private runDueTimer(timers: Timers): boolean {
    if (!timers.hasDueTimers || this.isPaused) return false;
    const spec = timers.next(this.acceptsMessages && this.hasMessages());
    if (spec === undefined) return false;
    if (this.tenure?.isHeld !== false) this.handleTimer(spec);
    return true;
  }

  timers(): Timers {
    const { runtime } = this.kernel;
    const { timersMax } = this.blueprint;
    return (this.ensureLazyFields().timers ??= new Timers({
      runtime,
      timersMax,
      owner: this,
      onDue: () => this.scheduleIfReady(),
      enqueue: (timer) => this.enqueueTimer(timer),
    }));
  }
}
