// Checks that a lock or an entity has one holder at a time, and that each holder has a higher token than the last.
// Samples may arrive in any order. Only the first and the last one of each holder are retained.
import type { Sample } from '../messages.ts';
import type { Violation } from './violation.ts';

/** The holder had the resource at or before `heldByMs`, and at or after `heldUntilMs`. */
interface Holding {
  readonly node: string;
  readonly token: number;
  heldByMs: number;
  heldUntilMs: number;
}

export class Holders {
  readonly #byResource = new Map<string, Map<string, Holding>>();

  add(node: string, { resource, holder, token, fromMs, toMs }: Sample): void {
    const holdings = this.#byResource.get(resource) ?? new Map<string, Holding>();
    const id = `${holder} ${token}`;
    const holding = holdings.get(id) ?? { node, token, heldByMs: toMs, heldUntilMs: fromMs };
    holding.heldByMs = Math.min(holding.heldByMs, toMs);
    holding.heldUntilMs = Math.max(holding.heldUntilMs, fromMs);
    this.#byResource.set(resource, holdings.set(id, holding));
  }

  check(): Violation[] {
    return [...this.#byResource].flatMap(([resource, holdings]) =>
      checkResource(resource, [...holdings.values()]),
    );
  }
}

function checkResource(resource: string, holdings: readonly Holding[]): Violation[] {
  const violations: Violation[] = [];
  let previous: Holding | undefined;
  /** Of the holders with a higher token, the one that came first. */
  let successor: Holding | undefined;
  for (const holding of holdings.toSorted((a, b) => b.token - a.token)) {
    const { node, token, heldByMs, heldUntilMs } = holding;
    if (previous?.token === token) {
      const details = `${node} and ${previous.node} both had ${resource} with the token ${token}`;
      violations.push({ rule: 'token-order', details });
    } else if (successor !== undefined && heldUntilMs > successor.heldByMs) {
      violations.push({
        rule: heldByMs > successor.heldUntilMs ? 'token-order' : 'two-holders',
        details:
          `${node} had ${resource} with the token ${token} at ${heldUntilMs.toFixed(0)}, ` +
          `but ${successor.node} had it with ${successor.token} at ${successor.heldByMs.toFixed(0)}`,
      });
    }
    previous = holding;
    if (successor === undefined || heldByMs < successor.heldByMs) successor = holding;
  }
  return violations;
}
