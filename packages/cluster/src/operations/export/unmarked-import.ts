// Guards the import of an older command, which sets no import marker and so doesn't keep other nodes from running
// entities. The import fails once if such a node has connected since its first write.

import type { MemberReports } from './member-reports.ts';
import { transferRefused } from './stored-type.ts';

export class UnmarkedImport {
  #reportsAtStart: MemberReports | undefined;

  recordWrite(reports: MemberReports): void {
    this.#reportsAtStart ??= reports;
  }

  /** Throws only once for each interruption, so that the operator can still complete the import. */
  requireUninterrupted({ periods }: MemberReports): void {
    if (this.#reportsAtStart === undefined) return;
    const counts = new Map(this.#reportsAtStart.periods.map(({ id, interruptions }) => [id, interruptions]));
    if (periods.every(({ id, interruptions }) => interruptions <= (counts.get(id) ?? 0))) return;
    this.#reportsAtStart = undefined;
    throw transferRefused(
      'A node that is not in maintenance mode has connected since the import began, and may have run entities on incomplete data. Stop that node. Then import into empty stores, or repeat the command to keep what the node has done.',
    );
  }
}
