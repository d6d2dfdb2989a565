// Who counts. A configuration is a value: sorted, without duplicates, never changed in place.
import type { PeerId } from './peer.ts';

/**
 * The members of a group. While `outgoing` holds somebody the configuration is *joint*: a decision needs a majority of
 * `voters` and a majority of `outgoing` (Raft §6).
 */
export interface Configuration {
  readonly voters: readonly PeerId[];
  /** The voters of the configuration that is being left; empty when not joint. */
  readonly outgoing: readonly PeerId[];
  /** They receive the log and don't vote. */
  readonly learners: readonly PeerId[];
  /** Voters of `outgoing` that become learners when the joint configuration is left. */
  readonly learnersNext: readonly PeerId[];
  /** The leader leaves the joint configuration by itself, as soon as it is committed. */
  readonly autoLeave: boolean;
  /** Where each member is found, in words of the driver's; the core only carries them. */
  readonly places: Places;
}

export type Places = Readonly<Record<PeerId, string>>;

/** A configuration that is not joint. */
export function configuration(
  voters: readonly PeerId[],
  learners: readonly PeerId[] = [],
  places: Places = {},
): Configuration {
  const members = { voters: sorted(voters), outgoing: [], learners: sorted(learners), learnersNext: [] };
  return placed({ ...members, autoLeave: false }, places);
}

/** Completes a configuration with the places of its members, and of nobody else. */
export function placed(config: Omit<Configuration, 'places'>, known: Places): Configuration {
  const places: Record<PeerId, string> = {};
  for (const id of membersOf(config)) {
    const place = known[id];
    if (place !== undefined) places[id] = place;
  }
  return { ...config, places };
}

/** Ascending and each once. */
export const sorted = (ids: Iterable<PeerId>): readonly PeerId[] => [...new Set(ids)].sort((a, b) => a - b);

export const isJoint = (config: Configuration): boolean => config.outgoing.length > 0;

/** Whether a vote of this node counts, in either half. */
export const isVoter = (config: Configuration, id: PeerId): boolean =>
  config.voters.includes(id) || config.outgoing.includes(id);

/** Returns the voters of both halves, ascending. */
export const votersOf = (config: Configuration): readonly PeerId[] =>
  sorted([...config.voters, ...config.outgoing]);

/** Returns whether this node decides alone. */
export const isSoleVoter = ({ voters, outgoing }: Configuration, id: PeerId): boolean =>
  voters.length === 1 && voters[0] === id && outgoing.every((voter) => voter === id);

/** Everybody who receives the log, ascending. */
export const membersOf = (
  config: Pick<Configuration, 'voters' | 'outgoing' | 'learners'>,
): readonly PeerId[] => sorted([...config.voters, ...config.outgoing, ...config.learners]);
