// Raft's safety invariants, checked after everything that a node writes, sends or applies. The checks use
// only its disk, its messages and its state machine, never its internal state.
import { crc32 } from 'node:zlib';
import { ActorError, type LogPlace } from '@actor/core';
import { type LogEntry, type LogState, type LogWrite } from '@actor/core/plugin';
import {
  type Configuration,
  isJoint,
  leaveJoint,
  type Message,
} from '../../../../packages/raft/dist/core/index.js';
import type { DiskLog } from './disk-log.ts';
import { quorumsOverlap, hasMajority } from './quorums.ts';

/** The view of a member that the invariants check. */
export interface ObservedMember {
  readonly id: number;
  readonly name: string;
  readonly log: DiskLog;
  /** Whether a fault may have destroyed data on the member's disk. */
  readonly isDamaged: boolean;
}

/** An entry that was written to some disk or sent by some leader. */
interface Entry {
  readonly term: number;
  readonly previousTerm: number;
  readonly checksum: number;
}

interface ConfigurationChange {
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration;
}

const configKind = 2;

export class Invariants {
  readonly #fail: (text: string) => void;
  readonly #members = new Map<number, ObservedMember>();
  /** The leader of each term. */
  readonly #leaders = new Map<number, number>();
  readonly #votes = new Map<string, number>();
  readonly #entries: Entry[][] = [];
  /** The term of each committed entry, by index. */
  readonly #committed: number[] = [0];
  /** The highest term that had a leader when each entry was seen to be committed, by index. */
  readonly #committedIn: number[] = [0];
  #highestLeaderTerm = 0;
  /** The checksum of the state after each command, by index. */
  readonly #states = new Map<number, number>([[0, 0]]);
  /** The last committed configuration. `#changes` holds those that may follow it. */
  #committedChange: ConfigurationChange | undefined;
  #changes: ConfigurationChange[] = [];

  constructor(fail: (text: string) => void) {
    this.#fail = fail;
  }

  get committed(): number {
    return this.#committed.length - 1;
  }
  /** The configurations that may be active on some node. */
  get configurations(): readonly Configuration[] {
    const settled = this.#committedChange?.configuration;
    if (settled === undefined) return [];
    // A leader may leave a joint configuration and commit under the new one before any message or write shows
    // it.
    const left = isJoint(settled) ? [leaveJoint(settled)] : [];
    return [settled, ...left, ...this.#changes.map(({ configuration }) => configuration)];
  }
  /** The single active configuration, or undefined during a membership change. */
  get configuration(): Configuration | undefined {
    const configuration = this.#committedChange?.configuration;
    const isChanging = this.#changes.length > 0 || configuration === undefined || isJoint(configuration);
    return isChanging ? undefined : configuration;
  }
  /** The index that a log must reach to contain every configuration that may be active. */
  get configuredAt(): number {
    return this.#changes.at(-1)?.index ?? this.#committedChange?.index ?? 0;
  }
  member(id: number): ObservedMember | undefined {
    return this.#members.get(id);
  }

  onBootstrapped(configuration: Configuration): void {
    this.#committedChange ??= { index: 0, term: 0, configuration };
  }

  joined(member: ObservedMember): void {
    this.#members.set(member.id, member);
  }

  /**
   * Checks the log that a restarted process read from its disk.
   * @throws {@link ActorError} ACTOR_STORAGE_CORRUPT if a fault misdirected the last write. No log can detect
   * that, so the simulator rejects the disk itself.
   */
  opened({ name, log, isDamaged }: ObservedMember, state: LogState, terms: readonly number[]): void {
    const { term } = log.hardState;
    const isShorter = state.hardState.term < term || state.last.index < log.guaranteedLast;
    if (isShorter && isDamaged) throw new ActorError('ACTOR_STORAGE_CORRUPT', 'The last write was lost.');
    this.#check(!isShorter, `${name} lost term ${term} or entry ${log.guaranteedLast} in a restart`);
    log.reopen(state, terms);
  }

  /** Records the entries of a write before it is durable, because other nodes may store them sooner. */
  writing({ log }: ObservedMember, write: LogWrite): void {
    log.startWrite(write);
    const { entries = [] } = write;
    let previousTerm = log.termAt((entries[0]?.index ?? 0) - 1);
    for (const entry of entries) {
      if (previousTerm !== undefined) this.#checkLogMatching(entry, previousTerm);
      previousTerm = entry.term;
    }
  }

  written(member: ObservedMember, write: LogWrite): void {
    const { name, log } = member;
    const { term, vote } = log.hardState;
    const { hardState, truncateAfter, snapshot, resetTo, dropThrough } = write;
    if (hardState !== undefined) {
      this.#check(hardState.term >= term, `${name} goes back from term ${term} to ${hardState.term}`);
      const isFree = hardState.term > term || vote === '' || vote === hardState.vote;
      this.#check(isFree, `${name} votes for ${vote} and for ${hardState.vote} in term ${term}`);
    }
    if (truncateAfter !== undefined) {
      const index = truncateAfter + 1;
      const isLost =
        index <= Math.min(this.committed, log.last) && log.termAt(index) === this.#committed[index];
      this.#check(!isLost, `${name} truncates the committed entry ${index}`);
    }
    // A node's own snapshot covers entries that it had before the write. A leader's snapshot replaces the
    // whole log.
    const isOwn = resetTo === undefined;
    if (snapshot !== undefined && isOwn) this.#checkCommitted(member, snapshot.index, 'has a snapshot of');
    log.write(write);
    if (snapshot !== undefined && !isOwn) this.#checkCommitted(member, snapshot.index, 'has a snapshot of');
    if (dropThrough !== undefined)
      this.#check(
        dropThrough.index <= log.snapshot.index,
        `${name} drops entries that its snapshot does not cover`,
      );
    if (hardState !== undefined) this.#checkCommitted(member, hardState.commit, 'stores a commit index at');
  }

  sent(member: ObservedMember, message: Message): void {
    const { log, name } = member;
    const { term, vote } = log.hardState;
    switch (message.kind) {
      case 'vote-reply': {
        if (!message.isGranted || message.isPreVote) return;
        const key = `${message.from} ${message.term}`;
        const before = this.#votes.get(key) ?? message.to;
        this.#votes.set(key, message.to);
        this.#check(before === message.to, `${name} votes twice in term ${message.term}`);
        const isDurable = term > message.term || (term === message.term && vote === String(message.to));
        this.#check(isDurable, `${name} sends a vote in term ${message.term} that is not on its disk`);
        return;
      }
      case 'request-vote':
        if (!message.isPreVote)
          this.#check(
            term >= message.term,
            `${name} campaigns in term ${message.term}, which is not on its disk`,
          );
        return;
      case 'append-reply': {
        const isBehind = term === message.term && log.last < message.index;
        this.#check(
          message.isRejected || !isBehind,
          `${name} acknowledges entry ${message.index}, but its log ends at ${log.last}`,
        );
        return;
      }
      case 'append-entries':
        this.#checkLeader(member, message);
        for (const entry of message.entries)
          if (entry.kind === 'config') this.#checkConfigurationChange(entry);
        this.#checkCommitted(member, message.commit, 'sends a commit index at');
        return;
      case 'heartbeat':
        this.#checkLeader(member, message);
        this.#checkCommitted(member, message.commit, 'sends a commit index at');
        return;
      case 'install-snapshot':
        this.#checkLeader(member, message);
        this.#checkCommitted(member, message.snapshot.index, 'sends a snapshot of');
        return;
      case 'heartbeat-reply':
      case 'read-reply':
      case 'read-request':
      case 'timeout-now':
      default:
    }
  }

  applied(member: ObservedMember, { index }: LogPlace, state: number): void {
    this.#check(index <= member.log.last, `${member.name} applies entry ${index}, which is not on its disk`);
    this.#checkCommitted(member, index, 'applies');
    this.restored(member, index, state);
  }

  restored({ name }: ObservedMember, index: number, state: number): void {
    const before = this.#states.get(index) ?? state;
    this.#states.set(index, state);
    this.#check(before === state, `the state of ${name} differs from the other nodes' after entry ${index}`);
  }

  /**
   * Checks an entry that a member treats as committed: a majority must have stored it, and the member's own
   * log must match.
   */
  #checkCommitted({ name, log }: ObservedMember, index: number, action: string): void {
    // Check earlier membership changes first, because each determines the quorum for the entries after it.
    const changes = this.#changes.filter((change) => change.index < index).map((change) => change.index);
    for (const at of [...changes, index]) {
      if (at <= this.committed) continue;
      const holder = this.#findMajorityHolder(at);
      this.#check(holder !== undefined, `${name} ${action} entry ${at}, which no majority has stored`);
      if (holder !== undefined) this.#commit(at, holder);
    }
    const term = log.termAt(index);
    this.#check(
      term === undefined || term === this.#committed[index],
      `${name} ${action} entry ${index}, but its log has a different entry at that index`,
    );
  }

  #commit(index: number, { log }: ObservedMember): void {
    for (let at = this.committed + 1; at <= index; at += 1) {
      this.#committed.push(log.termAt(at) ?? 0);
      this.#committedIn.push(this.#highestLeaderTerm);
    }
    for (const change of this.#changes)
      if (this.#committed[change.index] === change.term) this.#committedChange = change;
    this.#changes = this.#changes.filter((change) => change.index > index);
  }

  #checkLeader(member: ObservedMember, { from, term }: Message): void {
    const leader = this.#leaders.get(term);
    if (leader === from) return;
    const other = this.#members.get(leader ?? 0)?.name;
    this.#check(leader === undefined, `${member.name} and ${other} are both leaders in term ${term}`);
    this.#leaders.set(term, from);
    this.#highestLeaderTerm = Math.max(this.#highestLeaderTerm, term);
    // An entry may be committed in a later term than its own, and leaders of the terms in between need not
    // have it.
    const index = this.#committedIn.findLastIndex((led) => led < term);
    const has = index <= member.log.base || member.log.termAt(index) === this.#committed[index];
    this.#check(has, `${member.name} is the leader in term ${term} without the committed entry ${index}`);
  }

  /** Checks the Log Matching property: an index and a term identify one entry and its predecessor. */
  #checkLogMatching({ index, term, kind, data }: LogEntry, previousTerm: number): void {
    const known = (this.#entries[index] ??= []);
    const before = known.find((entry) => entry.term === term);
    const checksum = crc32(data, kind);
    if (before === undefined) {
      known.push({ term, previousTerm, checksum });
      if (kind === configKind)
        this.#checkConfigurationChange({
          index,
          term,
          configuration: JSON.parse(Buffer.from(data).toString()) as Configuration,
        });
    } else {
      const isSame = before.checksum === checksum && before.previousTerm === previousTerm;
      this.#check(isSame, `two different entries have index ${index} and term ${term}`);
    }
  }

  /**
   * Checks a new configuration entry: the previous configuration and an entry of the leader's own term must
   * be committed.
   */
  #checkConfigurationChange({ index, term, configuration }: ConfigurationChange): void {
    if (
      index <= this.committed ||
      this.#changes.some((known) => known.index === index && known.term === term)
    )
      return;
    const before = [this.#committedChange, ...this.#changes].findLast(
      (change) => change !== undefined && change.index < index && this.#isSettled(change, term),
    );
    this.#check(
      before !== undefined,
      `configuration ${index} of term ${term} was proposed before an earlier one was committed`,
    );
    if (before !== undefined)
      this.#check(
        quorumsOverlap(before.configuration, configuration),
        `the quorums of configurations ${index} and ${before.index} do not always overlap`,
      );
    this.#changes.push({ index, term, configuration });
    this.#changes.sort((a, b) => a.index - b.index);
  }

  /** Returns whether a majority has stored the configuration and an entry of the given term. */
  #isSettled({ index, term: own, configuration }: ConfigurationChange, term: number): boolean {
    return hasMajority(configuration, (id) => {
      const log = this.#members.get(id)?.log;
      if (log === undefined) return false;
      const has = index <= log.base || log.termAt(index) === own;
      return has && log.hasTerm(term);
    });
  }

  /**
   * Returns a member of a majority that has stored the same entry at `index`, or undefined if there is no
   * such majority.
   */
  #findMajorityHolder(index: number): ObservedMember | undefined {
    for (const configuration of this.configurations)
      for (const candidate of [...configuration.voters, ...configuration.outgoing]) {
        const member = this.#members.get(candidate);
        const term = member?.log.termAt(index);
        if (member === undefined || term === undefined || member.log.base > this.committed) continue;
        if (hasMajority(configuration, (id) => this.#hasEntry(id, index, term))) return member;
      }
    return undefined;
  }

  #hasEntry(id: number, index: number, term: number): boolean {
    const log = this.#members.get(id)?.log;
    return log !== undefined && (index < log.base || log.termAt(index) === term);
  }

  #check(condition: boolean, text: string): void {
    if (!condition) this.#fail(text);
  }
}
