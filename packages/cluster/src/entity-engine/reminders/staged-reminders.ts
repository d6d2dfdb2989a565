// The reminder changes that wait for a write of the entity's state. Only the changes that still matter are kept: for
// each reminder, at most a removal and then a setting.

import type { ReminderChange } from './reminder.ts';

export class StagedReminders {
  readonly #byName = new Map<string | undefined, readonly ReminderChange[]>();

  get changes(): readonly ReminderChange[] {
    return [...this.#byName.values()].flat();
  }

  has(name: string | undefined): boolean {
    return this.#byName.has(name);
  }

  add(change: ReminderChange): void {
    // A removal stays, because a recurring reminder that is set without one keeps its schedule.
    const [first] = change.set === undefined ? [] : (this.#byName.get(change.name) ?? []);
    this.#byName.set(
      change.name,
      first === undefined || first.set !== undefined ? [change] : [first, change],
    );
  }
}
