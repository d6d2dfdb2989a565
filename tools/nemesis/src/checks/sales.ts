// Checks that each reliable ask took effect once, however often it was sent, and that all of its replies are equal.
import type { Response, Sale } from '../messages.ts';
import type { Violation } from './violation.ts';
import { checkWrites } from './writes.ts';

export interface SaleCalls extends Sale {
  readonly responses: Response<string>[];
}

export interface TillHistory {
  readonly key: string;
  readonly sales: readonly SaleCalls[];
  readonly stored: readonly number[];
  /** The sales that the till had after it was deleted, and the answered asks were sent again. */
  readonly afterDeletion: readonly number[];
}

const lostReplyCodes: ReadonlySet<string> = new Set(['ACTOR_KEY_REUSED', 'ACTOR_REPLY_EXPIRED']);

export const isAnswered = ({ responses }: SaleCalls): boolean => responses.some(({ isOk }) => isOk);

/** Returns the one response that says what the sends of a sale may have stored. */
function summarize({ action, responses }: SaleCalls): Response<unknown> {
  if (action !== 'store') return { isOk: false, code: action, outcome: 'none' };
  const isUnknown = responses.some((one) => !one.isOk && one.outcome === 'unknown');
  return (
    responses.find(({ isOk }) => isOk) ?? {
      isOk: false,
      code: 'every send',
      outcome: isUnknown ? 'unknown' : 'none',
    }
  );
}

export function checkTill({ key, sales, stored, afterDeletion }: TillHistory): Violation[] {
  const writes = sales.map((sale) => ({ id: sale.id, response: summarize(sale) }));
  const violations = checkWrites(key, writes, stored);
  for (const { id, responses } of sales) {
    const replies = new Set(responses.flatMap((one) => (one.isOk ? one.value : [])));
    const isLost = responses.some((one) => !one.isOk && lostReplyCodes.has(one.code));
    if (replies.size > 1 || isLost)
      violations.push({
        rule: 'unequal-replies',
        details: `sale ${id} of ${key} got ${JSON.stringify(responses)}`,
      });
    if (stored.includes(id) && afterDeletion.includes(id))
      violations.push({ rule: 'repeated', details: `${key} has write ${id} again after its deletion` });
  }
  return violations;
}
