// The one place where a node decides that it is impaired: that it keeps failing at work which another node completes.
// In each round, the node probes the checks whose work is late, and compares its results with those of witnesses. A
// fault that the witnesses share, such as an outage of the database, therefore impairs no node.

import type { NodeId, Runtime, Timer } from '@actor/core';
import { isLate } from '../../primitives/progress.ts';
import { type Check, type Problem, recentRounds, rememberedRounds, WatchedCheck } from './check.ts';
import { type Patience, Verdict } from './verdict.ts';
import { chooseWitnesses, type PeerHost } from './witness-choice.ts';
import { type ReceivedTestimony, type Testimony, Witnesses, type WitnessesOptions } from './witnesses.ts';

export interface SelfCheckOptions extends Pick<WitnessesOptions, 'channel' | 'features'> {
  readonly runtime: Runtime;
  /** Returns how long a probe may take. It is also the length of a round. */
  readonly timeoutMs: () => number;
  readonly leaseMs: () => number;
  /** Returns the checks other than those of links. */
  readonly checks: () => readonly Check[];
  /** Returns the other hosts, or none while this node is still joining the cluster. */
  readonly peers: () => readonly PeerHost[];
  /** Returns the leader, if it is another node that can be a witness. */
  readonly leader: () => NodeId | undefined;
  /** Returns whether this node is registered in the shard table. */
  readonly isHost: () => boolean;
  /** Returns whether other nodes could take over this node's entities. */
  readonly isReplaceable: () => boolean;
  readonly holdsLock: () => boolean;
  /** Returns how long this node has been waiting for a write to its consensus log. */
  readonly logWaitMs: () => number;
  /** Called in each round in which this node is impaired and still fails. */
  readonly onImpaired: (problem: Problem) => void;
  readonly onRecovered: () => void;
}

/** A witness does better if its probes are this many times as fast. A follower's reads take twice as long as a leader's. */
const betterFactor = 3;
/** The number of event loop turns that a probe may need, for example to take a connection and run a transaction. */
const turnsPerProbeMax = 10;
/** The number of rounds that a message needs to reach the other end of a broken link through a witness, and return. */
const relayRounds = 4;
const roundsPerIdleProbe = 2;
/** The part of its lease for which a node is promised to survive an outage. */
const survivedLeaseFraction = 0.8;
const stalledDisk: Problem = { code: 'ACTOR_STORAGE_UNAVAILABLE', description: 'its disk has stalled' };

export class SelfCheck {
  readonly #options: SelfCheckOptions;
  readonly #verdict = new Verdict();
  readonly #witnesses: Witnesses;
  readonly #watched = new Map<string, WatchedCheck>();
  /** The checks of the current round, by name. */
  #checks = new Map<string, Check>();
  #askedWitnesses: readonly NodeId[] = [];
  #round = 0;
  /** The longest wait for the event loop, which halves with each round. */
  #turnMs = 0;
  #logSlowAtRound = -Infinity;
  #isDiskStalled = false;
  #isStopped = false;
  #problem: Problem | undefined;
  #timer: Timer | undefined;

  constructor(options: SelfCheckOptions) {
    this.#options = options;
    this.#witnesses = new Witnesses({
      ...options,
      // A node that must keep its entities reports no failures, so that the other end of a broken link gives up.
      behindCount: () => (this.#behindCount > 0 && options.isReplaceable() ? this.#behindCount : 0),
      isLogSlow: () => this.#isLogSlow,
      testify: (name) => this.#testify(name),
    });
  }

  /** The work at which this node last failed, while it is impaired. */
  get problem(): Problem | undefined {
    return this.#problem;
  }

  /** True if this node has witnesses, and none of them has recently done much better. */
  get isAsGoodAsOthers(): boolean {
    return this.#checks.size > 0 && this.#behindCount === 0 && !this.#verdict.isImpaired;
  }

  start(): void {
    if (this.#isStopped) return;
    const roundMs = this.#options.timeoutMs();
    // The short wait measures a whole turn of the event loop, and the long one any pause that spans its end.
    this.#wait(1, () =>
      this.#wait(roundMs - 1, () => {
        this.#round += 1;
        this.start();
        this.#runRound(roundMs);
        this.#turnMs /= 2;
      }),
    );
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    for (const watched of this.#watched.values()) watched.stop();
    this.#witnesses.stop();
  }

  /** Takes the consensus's report that this node's disk has stalled while a quorum goes on, or that it has recovered. */
  setDiskStalled(isStalled: boolean): void {
    this.#isDiskStalled = isStalled;
    if (!this.#isOnlyStalledDisk() || this.#isStopped) return;
    this.#verdict.recordLastingFault(this.#patience);
    this.#report([stalledDisk]);
  }

  get #patience(): Patience {
    const { leaseMs, timeoutMs, holdsLock } = this.#options;
    // Witnesses need a few rounds to notice an outage that they share.
    const patienceMs = Math.max(survivedLeaseFraction * leaseMs(), relayRounds * timeoutMs());
    return { patienceMs, holdsLock: holdsLock() };
  }

  get #isLogSlow(): boolean {
    return this.#round - this.#logSlowAtRound <= rememberedRounds;
  }

  /** If all logs are slow, a node that receives entries late also sees a quorum go on without it. */
  #isOnlyStalledDisk(): boolean {
    const areAllSlow = this.#witnesses.areAllLogsSlow(rememberedRounds * this.#options.timeoutMs());
    return this.#isDiskStalled && !areAllSlow;
  }

  get #behindCount(): number {
    return [...this.#watched.values()].filter((watched) => watched.isBehind(this.#round)).length;
  }

  #behindCountOf(nodeId: NodeId): number {
    return this.#witnesses.behindCountOf(nodeId, recentRounds * this.#options.timeoutMs());
  }

  #wait(ms: number, then: () => void): void {
    const { runtime } = this.#options;
    const dueMs = runtime.monotonicMs() + ms;
    this.#timer = runtime.after(ms, () => {
      this.#turnMs = Math.max(this.#turnMs, runtime.monotonicMs() - dueMs);
      then();
    });
  }

  #runRound(roundMs: number): void {
    const peers = this.#options.peers();
    if (this.#options.logWaitMs() > roundMs / 2) this.#logSlowAtRound = this.#round;
    const before = this.#checks;
    const links = peers.map((peer) => this.#linkCheck(peer, roundMs));
    const checks = peers.length === 0 ? [] : [...this.#options.checks(), ...links];
    this.#checks = new Map(checks.map((check) => [check.name, check]));
    const failed = checks.filter((check) => this.#isFailing(check, before.get(check.name), peers, roundMs));
    // A host that is further behind may be what makes this node late, for example as its leader, so it gives up first.
    const ownCount = this.#behindCount;
    const waitsForOther =
      !this.#verdict.isImpaired && peers.some(({ nodeId }) => this.#behindCountOf(nodeId) > ownCount);
    const problems = [...(this.#isOnlyStalledDisk() ? [stalledDisk] : []), ...(waitsForOther ? [] : failed)];
    if (problems.length > 0) this.#verdict.recordBehind(roundMs, this.#patience);
    // A lossy link lets some probes through, which is no recovery.
    else if (ownCount === 0 || waitsForOther || this.#verdict.isImpaired)
      this.#verdict.recordKeptUp(roundMs, this.#patience);
    this.#report(problems);
    // A node that is behind probes all its links, so that it has the higher count if it is the end of several broken ones.
    if (ownCount > 0) for (const { name } of links) this.#watch(name);
    // A link without traffic is probed in turn, or the first call over it would be the one to find a fault.
    const due = links[Math.floor(this.#round / roundsPerIdleProbe) % links.length];
    if (due !== undefined && this.#round % roundsPerIdleProbe === 0) this.#watch(due.name, 0);
    this.#startProbes(peers);
  }

  /** Ends the round of a check. Returns true if this node has failed it, and is the one that should give up for that. */
  #isFailing(check: Check, before: Check | undefined, peers: readonly PeerHost[], roundMs: number): boolean {
    const { name, peer, progress } = check;
    const ms = this.#watched.get(name)?.endRound() ?? 0;
    const isProbeLate = isTooSlow(ms, roundMs);
    const isWorkLate = before !== undefined && isLate(progress, before.progress);
    if (isProbeLate || isWorkLate) this.#watch(name, rememberedRounds).lateAtRound = this.#round;
    // A busy event loop makes every probe late. That is load, which would overwhelm the next owner too.
    if (!isTooSlow(ms - turnsPerProbeMax * this.#turnMs, roundMs)) return false;
    const testimonies = this.#usableTestimonies(check, roundMs);
    const better = testimonies.find(({ slowestMs }) => slowestMs * betterFactor < ms);
    if (better === undefined) return false;
    const isOnTime = (witness: NodeId): boolean => testimonies.some(({ nodeId }) => nodeId === witness);
    if (!this.#requiredWitnesses(check, peers).every(isOnTime)) return false;
    const roundsBehind = this.#watch(name).markBehind(this.#round);
    if (peer === undefined) return true;
    // Both ends of a link fail its check. The end that fails more checks gives up, or else the newer host.
    const surplus = this.#behindCount - better.peerBehindCount;
    const isNewer = peers.some(({ nodeId, isOlder }) => nodeId === peer && isOlder);
    return (
      roundsBehind >= relayRounds && (!this.#options.isHost() || surplus > 0 || (surplus === 0 && isNewer))
    );
  }

  /**
   * Returns the witnesses that must all pass a check before it counts against this node. A consensus group's leader reads
   * quickly even if its bad links make all followers late, so one good witness proves nothing about work that uses a group.
   */
  #requiredWitnesses({ usesLog, type }: Check, peers: readonly PeerHost[]): readonly NodeId[] {
    if (usesLog !== true) return [];
    return peers
      .filter(({ types }) => type === undefined || types.includes(type))
      .map(({ nodeId }) => nodeId)
      .filter((nodeId) => this.#askedWitnesses.includes(nodeId) && !this.#hasLateLinkTo(nodeId));
  }

  #usableTestimonies({ name, peer }: Check, roundMs: number): readonly ReceivedTestimony[] {
    return this.#witnesses.testimoniesOn(name).filter(({ nodeId, ageMs }) => {
      // The late link may be what delays the work. The check of that link decides which of its ends gives up.
      if (peer === undefined && this.#hasLateLinkTo(nodeId)) return false;
      // Replies get lost on a bad link. But a former witness would not correct its reply, which therefore expires at once.
      return ageMs <= (this.#askedWitnesses.includes(nodeId) ? 2 * relayRounds : 1) * roundMs;
    });
  }

  #startProbes(peers: readonly PeerHost[]): void {
    const lateChecks: Check[] = [];
    for (const [name, watched] of this.#watched) {
      const check = this.#checks.get(name);
      // An impaired node has no work that would show the fault, so it keeps probing.
      if (check === undefined || (this.#round > watched.watchedUntilRound && !this.#verdict.isImpaired)) {
        this.#watched.delete(name);
        continue;
      }
      watched.startRound(check, this.#round, this.#verdict.isImpaired);
      if (this.#wasLate(name, recentRounds)) lateChecks.push(check);
    }
    if (this.#watched.size === 0) this.#witnesses.clear();
    const choice = { peers, lateChecks, leader: this.#options.leader(), round: this.#round };
    this.#askedWitnesses = lateChecks.length === 0 ? [] : chooseWitnesses(choice);
    for (const nodeId of this.#askedWitnesses) {
      this.#witnesses.ask(
        nodeId,
        lateChecks.map(({ name }) => name),
      );
      // A leader whose links are all slow makes every node late, and only the checks of its links show which one it is.
      this.#watch(linkName(nodeId));
    }
  }

  #hasLateLinkTo(nodeId: NodeId): boolean {
    return this.#wasLate(linkName(nodeId), rememberedRounds);
  }

  #wasLate(name: string, withinRounds: number): boolean {
    return this.#round - (this.#watched.get(name)?.lateAtRound ?? -Infinity) <= withinRounds;
  }

  #linkCheck({ nodeId, progress }: PeerHost, roundMs: number): Check {
    return {
      name: linkName(nodeId),
      peer: nodeId,
      code: 'ACTOR_NO_ROUTE',
      description: `its messages to the node ${nodeId} are lost or late`,
      progress,
      probe: () => this.#witnesses.ping(nodeId, relayRounds * roundMs),
    };
  }

  #watch(name: string, rounds: number = recentRounds): WatchedCheck {
    const watched = this.#watched.get(name) ?? new WatchedCheck(this.#options.runtime);
    this.#watched.set(name, watched);
    watched.watchedUntilRound = Math.max(watched.watchedUntilRound, this.#round + rounds);
    return watched;
  }

  #testify(name: string): Testimony | undefined {
    const check = this.#checks.get(name);
    if (check === undefined) return undefined;
    const { slowestMs } = this.#watch(name);
    if (isTooSlow(slowestMs, this.#options.timeoutMs())) return undefined;
    // If all logs are slow, reads are quick on the nodes whose write happens to end first, although they do no better.
    if (check.usesLog === true && this.#isLogSlow) return undefined;
    const peerBehindCount = check.peer === undefined ? 0 : this.#behindCountOf(check.peer);
    return { slowestMs, peerBehindCount };
  }

  #report(problems: readonly Problem[]): void {
    const [first] = problems;
    if (this.#verdict.isImpaired && first !== undefined) {
      const description = problems
        .slice(0, 3)
        .map((problem) => problem.description)
        .join(', and ');
      this.#problem = { code: first.code, description };
      this.#options.onImpaired(this.#problem);
    } else if (!this.#verdict.isImpaired && this.#problem !== undefined) {
      this.#problem = undefined;
      this.#options.onRecovered();
    }
  }
}

const linkName = (nodeId: NodeId): string => `link ${nodeId}`;

/** A probe that is still running at the end of a round has taken slightly less than the round. */
const isTooSlow = (probeMs: number, timeoutMs: number): boolean => probeMs > 0.95 * timeoutMs;
