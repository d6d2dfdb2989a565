// The load of `pnpm sim lasting`: keyed calls through every node, and locks. It records what `verdict.ts` judges, and
// checks safety itself.
import type { Lock } from '@actor/cluster';
import { isActorError, reliable } from '@actor/core';
import { messageOf, pause } from '@actor/core/plugin';
import type { Deployment, Node } from './deployment.ts';

export const callsPerSecond = 4;
const singleton = 'singleton';
const targets = [singleton, singleton, singleton, ...Array.from({ length: 45 }, (_, at) => `e${at}`)];

/** The default timeout of a plain ask. A reliable one would wait for a minute, and so hide a slow reaction. */
export const callTimeoutMs = 5_000;

export interface Call {
  readonly atMs: number;
  readonly node: string;
  readonly target: string;
  wasReady: boolean;
  /** The position in the target's list that the reply named. */
  position?: number;
  tookMs?: number;
  error?: { readonly code: string; readonly message: string };
}

export class Workload {
  readonly calls: Call[] = [];
  readonly lockAborts: { readonly atMs: number; readonly node: string }[] = [];
  readonly violations: string[] = [];
  readonly #deployment: Deployment;
  readonly #lastLocks = new Map<string, Lock>();
  #isStopped = false;

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
  }

  /** Makes the node take locks until `stop`. */
  holdLocks(node: Node): void {
    for (const name of ['shared', node.name]) void this.#holdLock(node, name);
  }

  /** Resolves after `stop`, when all calls have ended. */
  async run(): Promise<void> {
    const random = this.#deployment.simulation.random('load');
    const pending: Promise<void>[] = [];
    while (!this.#isStopped) {
      pending.push(this.#call(random.pick(this.#deployment.nodes), random.pick(targets)));
      await this.#deployment.sleep(random.exponential(1_000 / callsPerSecond));
    }
    await Promise.all(pending);
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Compares the stored lists with the replies. An unacknowledged call may have taken effect, but only once. */
  async checkEffects(node: Node): Promise<void> {
    for (const target of new Set(targets)) {
      const stored = await refOf(node, target).ask.read(undefined, { timeoutMs: 60_000 });
      for (const [id, call] of this.calls.entries()) {
        const count = stored.filter((one) => one === id).length;
        const { position } = call.target === target ? call : { position: undefined };
        if (count > (call.target === target ? 1 : 0))
          this.violations.push(`call ${id} to ${call.target} took effect ${count} times in ${target}`);
        else if (position !== undefined && stored[position] !== id)
          this.violations.push(`call ${id} to ${target} was acknowledged, but isn't at position ${position}`);
      }
    }
  }

  async #call(node: Node, target: string): Promise<void> {
    const { simulation } = this.#deployment;
    // The call is listed before a busy node gets to it, so that all runs of a seed list their calls in the same order.
    const call: Call = { atMs: simulation.nowMs, node: node.name, target, wasReady: false };
    const id = this.calls.push(call) - 1;
    await new Promise<void>((resolve) => node.runtime.input(0, resolve));
    call.wasReady = node.cluster.health().ready;
    try {
      call.position = await reliable(refOf(node, target)).ask.add(id, {
        key: `call-${id}`,
        timeoutMs: callTimeoutMs,
      });
    } catch (error) {
      const codes = [error, (error as Error).cause].flatMap((one) => (isActorError(one) ? one.code : []));
      call.error = { code: codes.join('/') || 'no code', message: messageOf(error) };
    }
    call.tookMs = simulation.nowMs - call.atMs;
  }

  /** Takes the lock again and again. All nodes compete for the shared one, and each keeps its own. */
  async #holdLock({ name: node, cluster, runtime }: Node, name: string): Promise<void> {
    while (!this.#isStopped) {
      const lock = await cluster.lock(name, { timeoutMs: 60_000 }).catch(() => undefined);
      if (lock !== undefined) {
        const last = this.#lastLocks.get(name);
        if (last !== undefined && (last.isHeld || last.token >= lock.token))
          this.violations.push(
            `${node} got the lock ${name} with token ${lock.token} beside token ${last.token}`,
          );
        this.#lastLocks.set(name, lock);
        const isAborted = await new Promise<boolean>((resolve) => {
          if (name !== node) runtime.after(10_000, () => resolve(false));
          if (lock.signal.aborted) resolve(true);
          lock.signal.addEventListener('abort', () => resolve(true));
        });
        if (isAborted) this.lockAborts.push({ atMs: this.#deployment.simulation.nowMs, node });
        await lock.release().catch(() => {});
      }
      await pause(runtime, 1_000);
    }
  }
}

const refOf = ({ chief, journals }: Node, target: string) =>
  target === singleton ? chief : journals.get(target);
