// A finding is one problem in the cluster, described for an on-call engineer.

import { pluralize } from './format.ts';

export type Severity = 'broken' | 'warning' | 'note';

export type PanelId =
  | 'members'
  | 'rates'
  | 'protocols'
  | 'mailboxes'
  | 'waiting'
  | 'dead-letters'
  | 'entities'
  | 'raft'
  | 'links'
  | 'workflows'
  | 'parts';

export interface Finding {
  /** Identifies the problem as `kind:subject`, even when the durations and counts in its text change. */
  readonly key: string;
  readonly level: Severity;
  readonly text: string;
  /** An explanation of the problem, or what to do about it. */
  readonly advice?: string | undefined;
  /** Whether the text already says how long the problem has lasted. */
  readonly includesDuration?: boolean | undefined;
  /** Whether this note says that a check has no result, so that a problem may have been missed. */
  readonly isInconclusive?: boolean | undefined;
  /** The console panel that shows the details of this problem. */
  readonly panel: PanelId;
  /** A link to a view with more details than the panel. */
  readonly more?: { readonly href: string; readonly title: string } | undefined;
  /** The addresses of the actors that the text mentions. */
  readonly actors?: readonly string[] | undefined;
  /** The handler's failure that the advice mentions. `error` is the name of the error. */
  readonly failure?:
    | {
        readonly protocol: string;
        readonly message?: string | undefined;
        readonly actor: string;
        readonly error: string;
      }
    | undefined;
}

/** Returns true if every check has a result, and none has found a problem. */
export const isAllClear = (findings: readonly Finding[]): boolean =>
  findings.every(({ level, isInconclusive }) => level === 'note' && isInconclusive !== true);

export const inconclusiveVerdict = 'Some checks have no result';

/** The icon for each level, so that colour is not the only indicator. */
export const severityIcons: Readonly<Record<Severity, string>> = { broken: '✖', warning: '▲', note: '●' };

const severityRank: Readonly<Record<Severity | 'fine', number>> = { broken: 0, warning: 1, note: 2, fine: 3 };

interface HasSeverity {
  /** The severity, or undefined if there is no problem. */
  readonly level?: Severity | undefined;
}

/** Compares two items so that the most severe sorts first. */
export const compareBySeverity = (a: HasSeverity, b: HasSeverity): number =>
  severityRank[a.level ?? 'fine'] - severityRank[b.level ?? 'fine'];

/**
 * The maximum number of similar findings that are listed individually. The rest are summarized in one line.
 */
const listedFindingsMax = 3;

/** Replaces the surplus findings with a line of the form "4 more `noun`s `predicate`". */
export function limitFindings(
  findings: readonly Finding[],
  noun: string,
  predicate: string,
): readonly Finding[] {
  const [first, ...rest] = findings.slice(listedFindingsMax);
  if (first === undefined || rest.length === 0) return findings;
  const summary = {
    ...first,
    key: `more:${first.key.split(':')[0]}`,
    text: `${pluralize(rest.length + 1, `more ${noun}`)} ${predicate}`,
    advice: undefined,
  };
  return [...findings.slice(0, listedFindingsMax), summary];
}
