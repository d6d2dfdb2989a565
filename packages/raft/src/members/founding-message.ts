// What nodes without a cluster say to each other. Plain data that survives JSON; who sent it is known from the link.
import type { Configuration } from '../core/configuration.ts';
import type { PeerId } from '../core/peer.ts';
import { isNodeReport, type NodeReport } from './node-report.ts';
import { isPlace } from './place.ts';
import { areWatermarks, type Watermark } from './watermarks.ts';

/** What a cluster begins with. Every member, also one that joins much later, founds its log on it. */
export interface Charter {
  readonly clusterId: string;
  /** When that was, usually in microseconds since 1970: see founding-time.ts. The first release leaves it out, and passes it on. */
  readonly foundedMs?: number | undefined;
  /** The first voters and their places; nobody else, and not joint. */
  readonly configuration: Configuration;
}

/** Names one attempt to found. Nobody makes the same one twice: `proposer` names a disk, and the disk knows the round. */
export interface Ballot {
  readonly round: number;
  readonly proposer: PeerId;
}

export const compareBallots = (a: Ballot, b: Ballot): number => a.round - b.round || a.proposer - b.proposer;

/** A charter that was accepted in a ballot, and may be chosen by that. */
export interface Accepted {
  readonly ballot: Ballot;
  readonly charter: Charter;
}

/** Who may become a voter. */
export interface Candidate {
  readonly id: PeerId;
  readonly place: string;
}

/** Two majorities meet only where both are counted alike, so whoever expects another number is not heard. */
interface Undecided {
  readonly expect: number;
}

/** Is there a cluster? And: a ballot needs a higher round than this to be helped by the sender. */
interface Seek extends Undecided {
  readonly kind: 'seek';
  readonly round: number;
}

export interface Prepare extends Undecided {
  readonly kind: 'prepare';
  readonly ballot: Ballot;
}

/** The sender helps no lower ballot any more. */
export interface Promised extends Undecided {
  readonly kind: 'promised';
  readonly ballot: Ballot;
  readonly candidate: Candidate;
  /** The last charter that it accepted. */
  readonly accepted?: Accepted | undefined;
}

export interface Accept extends Undecided, Accepted {
  readonly kind: 'accept';
}

export interface AcceptReply extends Undecided {
  readonly kind: 'accept-reply';
  readonly ballot: Ballot;
}

/** The cluster is founded, for good. It is also the answer of a member to whoever still tries. */
export interface Chosen {
  readonly kind: 'chosen';
  readonly charter: Charter;
  /** What the sender remembers of the voters. The first release passes over it. */
  readonly watermarks?: readonly Watermark[] | undefined;
  /** The sender's disk and leaders. Earlier releases neither send nor read it. */
  readonly report?: NodeReport | undefined;
}

export type FoundingMessage = Seek | Prepare | Promised | Accept | AcceptReply | Chosen;

/** Whether a value from another node is a message, all the way down. */
export function isFoundingMessage(value: unknown): value is FoundingMessage {
  if (!isObject(value)) return false;
  const { kind, expect, round, ballot, charter, candidate, accepted, watermarks = [], report } = value;
  if (kind === 'chosen')
    return isCharter(charter) && areWatermarks(watermarks) && (report === undefined || isNodeReport(report));
  if (!isWhole(expect, 1)) return false;
  if (kind === 'seek') return isWhole(round, 0);
  if (!isBallot(ballot)) return false;
  if (kind === 'accept') return isCharter(charter);
  if (kind === 'promised') return isCandidate(candidate) && (accepted === undefined || isAccepted(accepted));
  return kind === 'prepare' || kind === 'accept-reply';
}

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const isWhole = (value: unknown, min: number): value is number =>
  Number.isSafeInteger(value) && (value as number) >= min;

const isBallot = (value: unknown): boolean =>
  isObject(value) && isWhole(value['round'], 1) && isWhole(value['proposer'], 1);

const isCandidate = (value: unknown): boolean =>
  isObject(value) && isWhole(value['id'], 1) && isPlace(value['place']);

const isAccepted = (value: unknown): boolean =>
  isObject(value) && isBallot(value['ballot']) && isCharter(value['charter']);

function isCharter(value: unknown): boolean {
  if (!isObject(value) || typeof value['clusterId'] !== 'string') return false;
  const { configuration, foundedMs } = value;
  if (foundedMs !== undefined && !isWhole(foundedMs, 0)) return false;
  if (!isObject(configuration) || configuration['autoLeave'] !== false) return false;
  const { voters, outgoing, learners, learnersNext, places } = configuration;
  const isNobody = (ids: unknown): boolean => Array.isArray(ids) && ids.length === 0;
  if (![outgoing, learners, learnersNext].every(isNobody)) return false;
  if (!Array.isArray(voters) || voters.length === 0 || !isObject(places)) return false;
  return voters.every((id) => isWhole(id, 1) && isPlace(places[id]));
}
