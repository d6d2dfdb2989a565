// The runs of `pnpm sim lasting` in which the store fills up. Reminders and outbox messages then wait for space, and
// entities and runs are removed while another user takes whatever room that frees. At the end, that user's data goes.
import { reliable } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import type { RandomStream } from '@actor/core/testkit';
import type { Deployment } from './deployment.ts';
import { FolderModel, inTime, namesOf } from './folder-model.ts';
import type { Change } from './folders.ts';
import type { Injection, Target } from './injection.ts';
import type { Plan } from './plan.ts';

const removals = [
  'delete',
  'erase',
  'erase with a key',
  'erase and report',
  'cancel',
  'delete a run',
] as const;
type Removal = (typeof removals)[number];

const dataBytes = 2_000;
/** More than any removal frees, so that the waiting work never fits. */
const waitingBytes = 30_000;
const waitingCount = 5;
const remindAfterMs = 10_000;
/** The time after its first attempt from which rejected work must have backed off. */
const backOffWithinMs = 45_000;
const backedOffIntervalMinMs = 15_000;
const fullStoreWarning = 'the store is full;';
const capacityWarning = 'a capacity limit is almost reached';

export function drawFullStore({ deployment, plan, random }: Target): Injection {
  const run = new FullStoreRun(deployment, plan, random);
  return { severity: `${plan.totalMaxBytes} bytes`, hold: () => run.hold(), check: () => run.check() };
}

class FullStoreRun {
  readonly #deployment: Deployment;
  readonly #plan: Plan;
  readonly #random: RandomStream;
  readonly #model: FolderModel;
  /** The folders and the runs with these names are removed, each in its way. */
  readonly #removals: readonly (readonly [name: string, Removal])[];
  readonly #waiting: Change[] = [];
  readonly #ballast = new Set<string>();

  constructor(deployment: Deployment, plan: Plan, random: RandomStream) {
    this.#deployment = deployment;
    this.#plan = plan;
    this.#random = random;
    this.#model = new FolderModel(deployment, random.fork('calls'));
    this.#removals = random.shuffle([...removals, ...removals]).map((way, at) => [`removed${at}`, way]);
  }

  async hold(): Promise<void> {
    const [deployment, model] = [this.#deployment, this.#model];
    const warningsBefore = deployment.warnings.length;
    for (const [name, way] of this.#removals) await this.#create(name, way);
    await model.call(({ orders }) => orders.get('kept').start('text', inTime));
    await this.#startWaitingWork();
    for (const [name, way] of this.#removals) {
      await deployment.sleep(this.#random.exponential(this.#plan.faultMs / this.#removals.length));
      await this.#fill([1_000, 100, 10, 1]);
      await this.#remove(name, way).catch((error: unknown) =>
        model.report('a full store can be emptied', `"${way}" of ${name} failed: ${messageOf(error)}`),
      );
    }
    this.#checkBackoff();
    this.#checkLog(deployment.warnings.slice(warningsBefore));
    // New nodes must load the entities from the full store, and must not lose the waiting work.
    if (this.#plan.hasDeploy) await deployment.deploy();
    for (const name of this.#ballast) await this.#remove(name, 'delete');
  }

  async check() {
    const model = this.#model;
    await model.checkFolders();
    const cancelled = this.#removals.flatMap(([name, way]) => (isOfRun(way) ? name : []));
    const { undoneOrders } = this.#deployment.effects;
    if (undoneOrders.toSorted().join() !== cancelled.toSorted().join())
      model.report(
        'safety',
        `the runs ${cancelled.join()} were cancelled, and ${undoneOrders.join()} undone`,
      );
    await model.call(({ orders }) => orders.get('kept').tell.paid());
    await model.call(({ orders }) => orders.get('kept').result(inTime));
    const pageCount = await this.#countPages();
    if (pageCount > 0) model.report('safety', `${pageCount} items of deleted entities remain`);
    return model.problems;
  }

  async #create(name: string, way: Removal): Promise<void> {
    const model = this.#model;
    if (isOfRun(way))
      return model.call(({ orders }) => orders.get(name).start('x'.repeat(dataBytes), inTime));
    // Keys and items are what a deletion has to clean up.
    for (let count = this.#random.below(4); count >= 0; count -= 1) {
      await model.store(model.expect(name, dataBytes / 4));
      await model.call(({ folders }) => reliable(folders.get(name)).tell.addPage(pageText));
    }
  }

  /** Stores reminders and messages in the last of the room, which is too small for their handlers' writes. */
  async #startWaitingWork(): Promise<void> {
    const model = this.#model;
    await model.store(model.expect('spare', waitingBytes / 2));
    await this.#fill([100_000, 10_000, 1_000]);
    await this.#remove('spare', 'delete');
    const expectAll = (prefix: string): readonly Change[] =>
      namesOf(prefix, waitingCount).map((name) => model.expect(name, waitingBytes));
    const [reminded, sent] = [expectAll('reminded'), expectAll('sent')];
    for (const change of reminded)
      await model.call(({ folders }) =>
        folders.get(change.folder).ask.plan({ change, afterMs: remindAfterMs }),
      );
    await model.call(({ folders }) => folders.get('sender').ask.send(sent));
    this.#waiting.push(...reminded, ...sent);
  }

  /** Writes until the store has rejected each of these sizes. */
  async #fill(sizes: readonly number[]): Promise<void> {
    for (const bytes of sizes) {
      let name: string;
      do {
        // Large writes go to new folders, so that no state nears its own limit.
        name = bytes > 1_000 ? `large${this.#ballast.size}` : `small${bytes}`;
        this.#ballast.add(name);
      } while (await this.#model.tryToGrow(name, bytes));
    }
  }

  async #remove(name: string, way: Removal): Promise<void> {
    const model = this.#model;
    const reports = way === 'erase and report' ? [model.expect('audit')] : [];
    await model.call(async ({ folders, orders }) => {
      if (way === 'cancel') await orders.get(name).cancel('The store is full.', inTime);
      else if (way === 'delete a run') await orders.get(name).delete({ cancel: true, ...inTime });
      else if (way === 'delete') await folders.delete(name, inTime);
      else if (way === 'erase with a key')
        await reliable(folders.get(name)).ask.erase([], { ...inTime, key: 'erase' });
      else await folders.get(name).ask.erase(reports, inTime);
    });
    model.expectDeleted(name);
  }

  #checkBackoff(): void {
    const { effects, simulation } = this.#deployment;
    for (const { id, folder } of this.#waiting) {
      const attemptsMs = effects.attemptsMs.get(id) ?? [];
      const fromMs = (attemptsMs[0] ?? Infinity) + backOffWithinMs;
      const { length } = attemptsMs.filter((ms) => ms > fromMs);
      if (length > 1 + Math.max(0, simulation.nowMs - fromMs) / backedOffIntervalMinMs)
        this.#model.report(
          'rejected work backs off',
          `${folder} was tried at ${attemptsMs.map(Math.round).join()} ms`,
        );
    }
  }

  #checkLog(lines: readonly string[]): void {
    const model = this.#model;
    const nodes = lines.flatMap((line) => (line.includes(fullStoreWarning) ? line.split(' ', 1) : []));
    if (nodes.length === 0 || new Set(nodes).size < nodes.length)
      model.report('a full store is logged once', `it was logged by [${nodes.join()}]`);
    for (const line of lines)
      if (!line.includes(fullStoreWarning) && !line.includes(capacityWarning))
        model.report('a full store is logged once', line);
  }

  async #countPages(): Promise<number> {
    const all = { from: new Uint8Array(1), to: new Uint8Array(8).fill(255) };
    const { runtime, stores } = this.#random.pick(this.#deployment.nodes);
    await new Promise<void>((resolve) => runtime.input(0, resolve));
    let count = 0;
    for (let { from } = all, hasMore = true; hasMore;) {
      const page = await stores[0]?.items?.range({ ...all, from }, { limit: 1_000, maxBytes: 1_000_000 });
      if (page === undefined) throw new Error('The store has no items.');
      count += page.items.filter(({ value }) => Buffer.from(value).includes(pageText)).length;
      from = Uint8Array.of(...(page.items.at(-1)?.name ?? []), 0);
      ({ hasMore } = page);
    }
    return count;
  }
}

const pageText = 'page'.repeat(dataBytes / 16);
const isOfRun = (way: Removal): boolean => way === 'cancel' || way === 'delete a run';
