// The limits and defaults that `postgres()` shares with its test double, so that a test rejects what the database would.

import * as rules from '../options/rules.ts';
import { OptionTable } from '../options/table.ts';
import { rejectUndoneKey } from '../runtime/system-undo.ts';

/**
 * The default limit of a state and of a queued message, and the limit of a result of `once`, in bytes, and how long
 * `once` retains a key by default and at most.
 * @experimental
 */
export const databaseLimits = {
  valueMaxBytes: 16_777_216,
  onceResultMaxBytes: 1_000_000,
  onceKeepMs: 2_592_000_000,
  onceKeepMaxMs: 3_155_760_000_000,
} as const;

const keyRules = new OptionTable<{ key: string }>({
  key: {
    rule: rules.matching(/^[^\0\p{Surrogate}]{1,500}$/u, 'a string of 1 to 500 characters without U+0000'),
    required: true,
  },
});

/**
 * Throws ACTOR_CONFIG_INVALID if `db.once` can't take this key.
 * @experimental
 */
export function checkOnceKey(key: string): void {
  keyRules.check({ key });
  rejectUndoneKey('db.once', key);
}
