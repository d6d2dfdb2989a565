// The rules that a run can violate. tools/nemesis/README.md explains them.

type Rule =
  | ('lost' | 'repeated' | 'forked' | 'stale' | 'refused-but-applied' | 'not-deleted')
  | ('unbalanced' | 'reordered' | 'unequal-replies')
  | 'unequal-replicas'
  | ('two-holders' | 'token-order')
  | ('unfinished' | 'wrong-result' | 'step-repeated' | 'step-key')
  | ('failed-call' | 'lost-lease' | 'incomplete')
  | ('crash' | 'progress' | 'too-few' | 'growth' | 'pooler');

export interface Violation {
  readonly rule: Rule;
  readonly details: string;
}
