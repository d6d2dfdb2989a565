// Bugs in the transactions of `durable()`, which both the cluster and the PostgreSQL simulation must find.
import { fileURLToPath } from 'node:url';
import type { Size } from '../job.ts';
import type { Mutation } from '../mutation-gate.ts';

const builtOf = (name: string): string => fileURLToPath(new URL('.', import.meta.resolve(name)));
const [core, cluster] = [builtOf('@actor/core'), builtOf('@actor/cluster')];
const inGroupCommit = { built: core, file: 'durable/group-commit.js' };

const bugs: readonly Mutation[] = [
  {
    row: 'D1',
    bug: 'a reply is released before its write',
    built: core,
    file: 'durable/transaction-runner.js',
    text: 'this.#result = result;',
    replacement: `this.#result = result;
      if (message.reply?.key === undefined && result.value?.owner !== undefined) {
        message.reply?.resolve(result.value);
        this.#message = { ...message, reply: { resolve() {}, reject() {} } };
      }`,
  },
  {
    row: 'D2',
    bug: 'a read or a refusal is released before the writes that it has seen',
    ...inGroupCommit,
    text: 'if (this.isIdle) {',
    replacement: 'if (this.isIdle || write === undefined) {',
  },
  {
    row: 'D3',
    bug: 'a rollback leaves the staged messages and items for the next write',
    built: cluster,
    file: 'transactions/entity-transactions.js',
    text: 'this.#target.changes()?.discard();',
    replacement: '',
  },
  {
    row: 'D4',
    bug: 'a group that ran ahead is written after the write before it has failed',
    ...inGroupCommit,
    text: 'this.#hasFailed ||= notStored !== undefined;',
    replacement: `if (notStored?.kind === 'failed' && this.#groups[1]?.write !== undefined) {
        for (const call of this.#groups.shift().calls) call.release(notStored);
        return this.flush();
      }
      if (notStored?.kind === 'failed') this.#groups[0].write.reload?.();
      this.#hasFailed ||= notStored !== undefined;`,
    // The writer also refuses every write after a failed one. Disable that for the rejected writes of a group.
    also: [
      {
        built: cluster,
        file: 'transactions/group-write.js',
        text: 'await this.#write();',
        replacement: `this.#target.store.hasGroups = true;
          this.reload = () => this.#target.state.invalidate();
          await this.#write();`,
      },
      {
        built: cluster,
        file: 'persistence/fenced-writer.js',
        text: 'const isNotified =',
        replacement: `if (this.#target.store.hasGroups && why.code === 'ACTOR_STORAGE_IO' && why.outcome === 'none') return why;
          const isNotified =`,
      },
    ],
  },
  {
    row: 'D5',
    bug: 'the refusal of a reliable ask is not stored',
    built: core,
    file: 'durable/transaction-runner.js',
    text: '(reply?.isQueued === true || isOwnAnswer)',
    replacement: '(reply?.isQueued === true)',
  },
  {
    row: 'D6',
    bug: 'the write that deletes an entity drops the reply to a reliable ask',
    built: cluster,
    file: 'outbox/entity-changes.js',
    text: 'items: replies',
    replacement: 'items: []',
  },
];

/** Returns the bugs for a simulation that runs them with these parameters. */
export const durableBugs = (size: Size): readonly Mutation[] =>
  bugs.map((bug) => ({ ...bug, isInPlace: true, size: { ...size, durable: true } }));
