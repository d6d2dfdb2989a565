// The temporary directories of a run. A guard process removes them, even if the test process is killed.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Waits until its stdin closes, stops the database servers that still run, and removes the directories. */
const guardScript = `read _
for file in "$2"/*/postmaster.pid "$2"/pgbouncer.pid; do [ -f "$file" ] && kill -QUIT "$(head -n 1 "$file")"; done
for attempt in 1 2 3 4 5; do rm -rf "$1" "$2" && break; sleep 1; done`;

export class Scratch {
  readonly nodesDir: string = mkdtempSync(join(tmpdir(), 'nemesis-nodes-'));
  /** The database has a directory of its own, because it may run as another user. */
  readonly databaseDir: string = mkdtempSync(join(tmpdir(), 'nemesis-db-'));
  // Detached, so that Ctrl-C doesn't reach it.
  readonly #guard = spawn('sh', ['-c', guardScript, 'guard', this.nodesDir, this.databaseDir], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });

  async remove(): Promise<void> {
    this.#guard.stdin.end();
    await once(this.#guard, 'exit');
  }
}
