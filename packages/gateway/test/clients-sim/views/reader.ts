// Checks everything that one reader sees of one view against the history of the store. A reader outlives its
// watches, as a user outlives the reloads of a page.
//
// Several states can have the same value. The reader then assumes the oldest one that the rules allow, so it never
// reports a violation that another choice would avoid.
import { isActorError, type LiveView, type LiveViews, type ViewState } from '@actor/core';
import type { SimulatedGateway } from '../../internet.ts';
import { pausedMsOf } from '../scenario.ts';
import {
  type Document,
  expectedOutcome,
  exposedFields,
  exposedProtocols,
  linesOf,
  type Query,
  refused,
  thrown,
  type Version,
} from './contract.ts';
import type { ReaderKind, Rule } from './findings.ts';
import { bannedUser, type Shared } from './shared.ts';
import type { ConfirmedState, Position, StoreHistory } from './store-history.ts';

/** The gateways' `recheckMs`. */
export const recheckMs = 2_000;

type Value = string[] | { lines: string[]; filler?: string; count?: number; subject?: string };

interface Connection {
  readonly gateway: SimulatedGateway | undefined;
}

const outcomesByCode = new Map<string | undefined, string>([
  ['ACTOR_REFUSED', refused],
  ['ACTOR_REMOTE', thrown],
]);

export interface ReaderOptions {
  readonly kind: ReaderKind;
  readonly name: string;
  readonly user: string;
  readonly documentId: string;
  readonly query: Query;
  /** Returns the reader's current connection. A node has none. */
  readonly uplink?: () => Connection | undefined;
}

export function selectView(views: LiveViews<(typeof Document)['messages']>, query: Query): LiveView<Value> {
  return query.view === 'last' ? views.last(query.count) : views[query.view]();
}

export class Reader {
  readonly options: ReaderOptions;
  /** The status of the current watch, or undefined if there is none. */
  status: ViewState<unknown>['status'] | undefined;
  readonly #shared: Shared;
  readonly #history: StoreHistory;
  /** The oldest positions that the watch's next value may have, apart from `#seen`. */
  readonly #required = new Map<Rule, Position>();
  #seen: Position = 0n;
  #outcome: string | undefined;
  /** The code of the last failure, unless a value has followed it. */
  #failureCode: string | undefined;

  constructor(shared: Shared, options: ReaderOptions) {
    this.options = options;
    this.#shared = shared;
    this.#history = shared.historyOf(`document/${options.documentId}`);
  }

  get description(): string {
    const { name, query, documentId } = this.options;
    return `the view ${Object.values(query).join(' ')} of "${documentId}" in ${name}`;
  }

  /** True if the reader has the newest value, or has been told why it can't have it. */
  get isCurrent(): boolean {
    if (this.options.user === bannedUser) return this.#failureCode === 'ACTOR_FORBIDDEN';
    if (!this.#isExposedBy(this.#shared.scenario.versions.at(-1)))
      return this.#failureCode === 'ACTOR_UNKNOWN_MESSAGE';
    const expected = expectedOutcome(this.options.query, this.#history.newest.lines);
    if (expected === refused || expected === thrown)
      return outcomesByCode.get(this.#failureCode) === expected;
    return this.#outcome === expected && this.status === 'live';
  }

  checkCurrent(rule: Rule): void {
    this.#shared.findings.check(
      rule,
      this.isCurrent,
      () =>
        `${this.description} is ${this.status} (${this.#failureCode ?? 'no error'}) with ${brief(this.#outcome)}, but the document is ${brief(this.#history.newest.lines.join(''))}`,
    );
  }

  /** Call this just before a watch starts. */
  onStart(): void {
    this.status = 'pending';
    this.#required.set(`fresh (${this.options.kind})`, this.#history.acknowledged);
  }

  /** Call this when the reader's client opens a socket. A value from an earlier socket may lack a newer write. */
  onDial(): void {
    this.#shared.findings.check(
      'confirmed',
      this.status !== 'live',
      () => `${this.description} is live without a socket`,
    );
    this.#required.set('confirmed', this.#history.acknowledged);
  }

  onState({ status, value, error }: ViewState<Value>): void {
    if (status === 'live' && this.status === 'failed' && this.options.kind === 'page')
      this.#shared.findings.count('page recovered');
    if (status === 'live') this.#failureCode = undefined;
    this.status = status;
    if (status === 'stale') this.#shared.findings.count('stale view');
    else if (status === 'live') this.#onOutcome(this.#outcomeOf(value));
    else if (status === 'failed') this.#onFailure(error);
  }

  /** Call this when the reader's own client has received the reply to a write at this position. */
  onOwnWrite(position: Position): void {
    if (position > (this.#required.get('own-write') ?? 0n)) this.#required.set('own-write', position);
    if (this.status === 'live') this.#onOutcome(this.#outcome as string);
    else this.#shared.findings.count('not live at a reply');
  }

  /** Reads the view once, and checks the result. Resolves with false if the read has failed. */
  async read(view: LiveView<Value>): Promise<boolean> {
    // The page may be reloaded before the result arrives.
    const uplink = this.options.uplink?.();
    const required = new Map<Rule, Position>([[`fresh (${this.options.kind})`, this.#history.acknowledged]]);
    try {
      this.#locate(this.#outcomeOf(await view.get({ timeoutMs: 3_000 }), uplink), required);
    } catch (error) {
      if (!isActorError(error)) throw error;
      const outcome = outcomesByCode.get(error.code);
      if (outcome === undefined) return this.#isGatewayWithoutView(error.code, uplink);
      this.#locate(outcome, required);
    }
    return true;
  }

  #onOutcome(outcome: string): void {
    this.#required.set(`monotonic (${this.options.kind})`, this.#seen);
    this.#seen = this.#locate(outcome, this.#required)?.position ?? this.#seen;
    this.#required.clear();
    this.#outcome = outcome;
  }

  #onFailure(error: unknown): void {
    const { findings, scenario, simulation, bannedFromMs } = this.#shared;
    const { kind, query, user } = this.options;
    const { code } = error as { readonly code?: string };
    const outcome = outcomesByCode.get(code);
    const mayLackField =
      query.view === 'all' && this.#gatewayVersion() === 2 && scenario.versions.includes(1);
    const isBanned = user === bannedUser && simulation.nowMs >= bannedFromMs;
    this.#failureCode = code;
    if (outcome !== undefined) {
      findings.count(outcome === refused ? 'revoked' : 'thrown');
      // A gateway passes the failure of a shared stream to a watch that has only just joined it, so the failure may
      // be older than a value would have to be. The client retries.
      if (kind === 'node') this.#onOutcome(outcome);
      else this.#locate(outcome, new Map());
    } else if (this.#isGatewayWithoutView(code)) findings.count('gateway without the view');
    else if (code === 'ACTOR_PAYLOAD_INVALID' && mayLackField) findings.count('owner without a field');
    else if (code !== 'ACTOR_FORBIDDEN' || !isBanned)
      findings.fail('survival', `${this.description} failed with ${code}: ${String(error)}`);
  }

  #gatewayVersion(uplink = this.options.uplink?.()): Version | undefined {
    return this.#shared.exposedVersions.get(uplink?.gateway);
  }

  #isExposedBy(version: Version | undefined): boolean {
    return version === undefined || exposedProtocols[version].methods.has(this.options.query.view);
  }

  #isGatewayWithoutView(code: string | undefined, uplink?: Connection): boolean {
    return code === 'ACTOR_UNKNOWN_MESSAGE' && !this.#isExposedBy(this.#gatewayVersion(uplink));
  }

  /** Checks an outcome, and returns the oldest state that explains it. */
  #locate(outcome: string, required: ReadonlyMap<Rule, Position>): ConfirmedState | undefined {
    const { findings, scenario, bannedFromMs } = this.#shared;
    const { kind, query, user } = this.options;
    const shown = (): string => `${this.description} has shown ${brief(outcome)}`;
    const states = this.#history.statesWith(query, outcome);
    const [oldest, newest] = [states[0], states.at(-1)];
    findings.check(`committed (${kind})`, oldest !== undefined, () => `${shown()}, which was not stored`);
    if (oldest === undefined || newest === undefined) return undefined;
    if (user === bannedUser) {
      const lateMs = oldest.confirmedAtMs - bannedFromMs;
      const lateMaxMs = 1.5 * recheckMs + pausedMsOf(scenario.faults);
      findings.check('forbidden', lateMs < lateMaxMs, () => `${shown()}, stored ${lateMs} ms after the ban`);
    }
    if (!scenario.hasRaft) return undefined;
    for (const [rule, position] of required)
      findings.check(rule, newest.position >= position, () => `${shown()}, which is too old`);
    return states.find((state) => [...required.values()].every((position) => state.position >= position));
  }

  #outcomeOf(value: Value, uplink?: Connection): string {
    if (Array.isArray(value)) return value.join('');
    const { lines, subject, filler, count = lines.length } = value;
    const { kind, user, query } = this.options;
    if (query.view === 'all') {
      const [fields, version] = [Object.keys(value).toSorted().join(), this.#gatewayVersion(uplink) ?? 0];
      this.#shared.findings.check(
        kind === 'page' ? 'schema (page)' : 'schema (http)',
        fields === exposedFields[version],
        () => `${this.description} has got the fields ${fields} from a gateway of version ${version}`,
      );
      const isWhole = filler === this.#shared.filler && count === lines.length;
      return (isWhole ? '' : 'a wrong filler or count') + lines.join('');
    }
    this.#shared.findings.check(
      `privacy (${kind})`,
      subject === user && linesOf(lines, user).length === lines.length,
      () => `${this.description} has shown the value for ${subject}: ${brief(lines.join(''))}`,
    );
    return lines.join('');
  }
}

const brief = (outcome = 'nothing'): string => `[${outcome.length > 60 ? '…' : ''}${outcome.slice(-60)}]`;
