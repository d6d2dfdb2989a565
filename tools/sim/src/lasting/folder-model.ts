// Calls the application of `folders.ts`, and knows which changes each folder must have stored.
import { isActorError, reliable, storeFailureOf } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import type { RandomStream } from '@actor/core/testkit';
import type { Deployment, Node } from './deployment.ts';
import type { Change } from './folders.ts';
import type { Problem } from './injection.ts';
import { callTimeoutMs } from './workload.ts';

type Application = NonNullable<Node['application']>;

/** Each call ends before a deploy stops its node. */
export const inTime = { timeoutMs: callTimeoutMs };
const attemptsMax = 30;
const concurrentCallsMax = 8;

export class FolderModel {
  readonly problems: Problem[] = [];
  readonly #deployment: Deployment;
  readonly #random: RandomStream;
  /** Whether each change must be stored, by folder and id. A change with an unknown outcome has undefined. */
  readonly #folders = new Map<string, Map<number, boolean | undefined>>();
  #lastId = 0;

  constructor(deployment: Deployment, random: RandomStream) {
    this.#deployment = deployment;
    this.#random = random;
  }

  /** Returns a change that must be stored once by the end of the run. */
  expect(folder: string, bytes = 0, waitMs = 0): Change {
    const id = (this.#lastId += 1);
    this.#folders.set(folder, (this.#folders.get(folder) ?? new Map()).set(id, true));
    return { id, folder, bytes, waitMs };
  }

  expectDeleted(folder: string): void {
    this.#folders.set(folder, new Map());
  }

  /** Makes a call through a random node. */
  call<T>(body: (application: Application) => Promise<T>): Promise<T> {
    const { runtime, application } = this.#random.pick(this.#deployment.nodes);
    if (application === undefined) throw new Error('The nodes host no folders.');
    return new Promise((resolve) => runtime.input(0, () => resolve(body(application))));
  }

  /** Repeats a call that may fail for lack of memory. */
  async retry<T>(body: (application: Application) => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await this.call(body);
      } catch (error) {
        if (attempt === attemptsMax || !isActorError(error)) throw error;
        await this.#deployment.sleep(1_000);
      }
    }
  }

  /** Stores the change with a keyed call. */
  store(change: Change): Promise<void> {
    const options = { ...inTime, key: `${change.id}` };
    return this.retry(({ folders }) => reliable(folders.get(change.folder)).ask.change(change, options));
  }

  /** Resolves with false if the store is too full for the folder to grow. */
  async tryToGrow(folder: string, bytes: number): Promise<boolean> {
    const change = this.expect(folder, bytes);
    try {
      await this.call(({ folders }) => folders.get(folder).ask.change(change, inTime));
      return true;
    } catch (error) {
      const isRejected = isActorError(error) && error.outcome === 'none';
      this.#folders.get(folder)?.set(change.id, isRejected ? false : undefined);
      if (storeFailureOf(error) !== 'full')
        this.report('a full store says so', `${folder} failed with: ${messageOf(error)}`);
      return false;
    }
  }

  /** Runs `body` for a few items at a time. */
  async forEach<T>(items: Iterable<T>, body: (item: T) => Promise<unknown>): Promise<void> {
    const left = [...items].values();
    const work = async (): Promise<void> => {
      for (const item of left) await body(item);
    };
    await Promise.all(Array.from({ length: concurrentCallsMax }, work));
  }

  async checkFolders(): Promise<void> {
    await this.forEach(this.#folders, async ([folder, changes]) => {
      const stored = await this.retry(({ folders }) => folders.get(folder).ask.read(undefined, inTime));
      for (const id of new Set([...stored, ...changes.keys()])) {
        const count = stored.filter((one) => one === id).length;
        const isExpected = changes.has(id) && (changes.get(id) ?? count > 0);
        if (count !== Number(isExpected))
          this.report(
            'safety',
            `${folder} has change ${id} ${count} times, instead of ${Number(isExpected)}`,
          );
      }
    });
  }

  /** Records the first few problems of each check. */
  report(check: string, text: string): void {
    if (this.problems.filter((one) => one.check === check).length < 5) this.problems.push({ check, text });
  }
}

export const namesOf = (prefix: string, count: number): readonly string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${at}`);
