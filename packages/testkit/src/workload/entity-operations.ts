// The random operations that the mixed workload's clients perform on entities. Each is recorded in the
// history.

import type { EntitiesOf } from '@actor/cluster';
import { message } from '@actor/core';
import type { SimulatedProcess } from '../simulated-process.ts';
import { type RegisterValue, Register } from './contract.ts';
import { type AskSettings, MessageLog } from './message-log.ts';
import { readCountStream } from './count-streams.ts';

/** The entity ids. There are few, so that operations on the same entity overlap. */
const entityIds: readonly string[] = Array.from({ length: 8 }, (_, number) => `register-${number}`);

/** The entities that get reminders. They are never erased, because that would delete their reminders. */
const reminderEntityIds = ['reminded-0', 'reminded-1', 'reminded-2'] as const;

export class EntityOperations {
  readonly #process: SimulatedProcess;
  readonly #log: MessageLog;
  readonly #registers: EntitiesOf<typeof Register>;
  /** True if the entities have a store, which reminders require. */
  readonly #isPersistent: boolean;

  constructor(process: SimulatedProcess, path: string, isPersistent: boolean) {
    this.#process = process;
    this.#isPersistent = isPersistent;
    this.#log = new MessageLog(process, path);
    this.#registers = process.cluster.entities(Register);
  }

  /** Performs one randomly chosen operation. */
  performRandomOperation(): void {
    const { random } = this.#process;
    const [id, what, timeoutMs] = [random.pick(entityIds), random.next(), random.pick([200, 1_000, 5_000])];
    if (what < 0.25) this.#sendNote(id);
    else if (what < 0.28) readCountStream(this.#process, this.#log, this.#resolveTarget(id));
    else if (what < 0.3) void this.#ask('erase', id, { timeoutMs });
    else if (what < 0.5) void this.#ask('get', id, { timeoutMs });
    else if (what < 0.56) void this.#log.sendReliably(this.#resolveTarget(id), { timeoutMs });
    else if (what < 0.6)
      void (this.#isPersistent && this.#setReminder(random.pick(reminderEntityIds), { timeoutMs }));
    else void this.#put(id, { timeoutMs });
  }

  /** Asks every entity, all of which must reply in a healed cluster. */
  async askAllEntities(): Promise<void> {
    const settings = { timeoutMs: 2_000, isSure: true };
    for (const id of entityIds) {
      await this.#log.sendReliably(this.#resolveTarget(id), settings);
      await this.#ask('get', id, settings);
    }
    if (!this.#isPersistent) return;
    for (const id of reminderEntityIds) {
      // Tolerate a failure of this ask. If a newer application version wrote the entity's state, a node with
      // the old version can't load it, and the reminders stay pending.
      const reminders = await this.#registers
        .get(id)
        .ask.reminders(undefined, settings)
        .catch(() => undefined);
      if (reminders !== undefined) this.#process.record({ kind: 'reminds', ids: reminders });
    }
  }

  #sendNote(entity: string): void {
    const { ref, name } = this.#resolveTarget(entity);
    const id = this.#log.recordSent('tell', name);
    const result = ref.tell.note({ id });
    if (result !== 'accepted') this.#process.record({ kind: 'refused', id, result });
  }

  /** Sets a reminder, either from inside the entity or from outside. */
  async #setReminder(entity: string, settings: AskSettings): Promise<void> {
    const { random } = this.#process;
    const { ref, name } = this.#resolveTarget(entity);
    const afterMs = random.below(random.pick([1, 1_000, 4_000]));
    const isOwn = random.chance(0.5);
    await this.#log.trackReliable(name, settings, (id) =>
      isOwn
        ? ref.ask.remind({ id, afterMs }, settings)
        : this.#registers.remind(entity, `${id}`, { afterMs }, message('add', { id }), settings),
    );
  }

  /** Reads or deletes the entity's value. `erase` is recorded as a `delete` operation on the register. */
  #ask(method: 'get' | 'erase', entity: string, settings: AskSettings): Promise<void> {
    const { ref, name } = this.#resolveTarget(entity);
    const id = this.#log.recordSent('ask', name);
    this.#process.record({ kind: 'called', id, f: method === 'get' ? 'get' : 'delete', entity, value: null });
    return this.#recordReply(id, settings, ref.ask[method]({ id }, settings));
  }

  #put(entity: string, settings: AskSettings): Promise<void> {
    const { random } = this.#process;
    const forMs = random.chance(0.5) ? 0 : random.below(random.pick([400, 400, 3_000]));
    const { ref, name } = this.#resolveTarget(entity);
    const id = this.#log.recordSent('ask', name);
    this.#process.record({ kind: 'called', id, f: 'put', entity, value: id });
    return this.#recordReply(id, settings, ref.ask.put({ id, value: id, forMs }, settings));
  }

  async #recordReply(id: number, settings: AskSettings, asked: Promise<RegisterValue>): Promise<void> {
    const answered = asked.then((held) => this.#process.record({ kind: 'answered', id, ...held }));
    await this.#log.trackAsk(id, settings, answered).catch(() => {});
  }

  #resolveTarget(id: string) {
    const ref = this.#registers.get(id);
    return { ref, name: ref.address };
  }
}
