// Which change of members a leader makes next, from what it sees. A change has to be worth it: it lets the cluster survive more
// losses, or takes out who is gone. So on the same sight the changes come to an end, and nobody is moved to and fro.
import { changed, type ConfigChange, type MembersProposal } from '../core/confchange.ts';
import { isJoint, type Configuration } from '../core/configuration.ts';
import type { PeerId } from '../core/peer.ts';
import { voteResult } from '../core/quorum.ts';

/** A member as the leader sees it. */
export interface MemberSight {
  /** It has the log, but for the last moments. */
  readonly isCaughtUp: boolean;
  /**
   * Nothing was heard of it for so long; `undefined` while it is well. `Infinity` when its node has gone on purpose, or came back
   * under another id, as the disk is gone.
   */
  readonly silentMs?: number | undefined;
  /** Its node was taken out of the cluster, or leaves for good. */
  readonly isRemoved?: boolean;
  /** Its node is about to stop, and may be back: it votes until an observer has its vote, if there is one. */
  readonly isStopping?: boolean;
}

export interface Sight {
  /** The one in force. While it is not committed, the core refuses the next change. */
  readonly configuration: Configuration;
  /** The leader. */
  readonly self: PeerId;
  readonly see: (id: PeerId) => MemberSight;
  /** 1, 3, 5 or 7. */
  readonly votersMax: number;
  /** Silent for so long, a member is lost. */
  readonly replaceAfterMs: number;
}

/** The change that is due, if any. It is joint, and the members that are well are a quorum of both its halves. */
export function nextChange(sight: Sight): MembersProposal | undefined {
  const { configuration, see } = sight;
  if (isJoint(configuration)) return undefined;
  const changes = dueChanges(sight);
  if (changes.length === 0) return undefined;
  const proposal: MembersProposal = { kind: 'enter-joint', changes, autoLeave: true };
  const isWell = (id: PeerId): boolean => see(id).silentMs === undefined;
  return voteResult(changed(configuration, proposal), isWell) === 'won' ? proposal : undefined;
}

/**
 * Whether other voters would let the cluster survive more losses, were everybody gone for good who is silent now: somebody could
 * take a vote that is missing, or a majority is counted of too many that are missing.
 */
export const awaitsVoters = (sight: Omit<Sight, 'replaceAfterMs'>): boolean =>
  dueChanges({ ...sight, replaceAfterMs: 0 }).some(
    ({ kind, id }) => kind === 'add-voter' || sight.configuration.voters.includes(id),
  );

function dueChanges({ configuration, self, see, votersMax, replaceAfterMs }: Sight): readonly ConfigChange[] {
  const { voters, learners } = configuration;
  const stays = (id: PeerId): boolean => see(id).isRemoved !== true;
  /** Below 0 for who is well. */
  const silentMs = (id: PeerId): number => {
    const { isStopping, silentMs: ms = -1 } = see(id);
    // A node that stops may come back with its disk, so a voter that is gone for good is replaced first.
    if (isStopping === true) return Number.MAX_VALUE;
    return id === self ? -2 : ms;
  };
  const isThere = (id: PeerId): boolean => silentMs(id) < replaceAfterMs;

  const electors = voters.filter(stays).sort((a, b) => silentMs(a) - silentMs(b));
  const spare = learners.filter((id) => stays(id) && see(id).isCaughtUp && silentMs(id) < 0);
  const lost = electors.filter((id) => !isThere(id));
  const ranked = [...electors.filter(isThere), ...spare, ...lost];
  const next = bestElectors(electors, ranked, votersMax, isThere);
  if (next.length === 0) return [];

  const joining = next.filter((id) => !electors.includes(id));
  const leaving = electors.filter((id) => !next.includes(id)).reverse();
  // One is replaced at a time, so that those that are proven stay a majority.
  const count = joining.length > 0 && leaving.length > 0 ? 1 : undefined;
  const gone = [...voters.filter((id) => !stays(id)), ...learners.filter((id) => !stays(id) || !isThere(id))];
  return [
    ...joining.slice(0, count).map((id) => ({ kind: 'add-voter', id }) as const),
    ...leaving.slice(0, count).map((id) => ({ kind: 'add-learner', id }) as const),
    ...gone.map((id) => ({ kind: 'remove', id }) as const),
  ];
}

/**
 * Those that should vote: the first of the ranked, as many as let the cluster survive most losses. It is an odd number, for an
 * even one survives no more than the odd one below it. Two or more are never followed by a single one, unless that is wanted:
 * what is acknowledged has to be on two disks.
 */
function bestElectors(
  electors: readonly PeerId[],
  ranked: readonly PeerId[],
  votersMax: number,
  isThere: (id: PeerId) => boolean,
): readonly PeerId[] {
  const losses = (ids: readonly PeerId[]): number => ids.filter(isThere).length - (ids.length >> 1) - 1;
  const areFit = electors.length % 2 === 1 && electors.length <= votersMax;
  let best = areFit ? electors : [];
  const votersMin = Math.min(votersMax, electors.length < 2 ? 1 : 3);
  for (let size = votersMin; size <= Math.min(votersMax, ranked.length); size++) {
    const next = ranked.slice(0, size);
    if (losses(next) > losses(best)) best = next;
  }
  return best.length > 0 ? best : electors;
}
