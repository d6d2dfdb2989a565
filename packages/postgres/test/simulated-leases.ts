// The statements of the simulated database on the table of leases.

import { formatAddress } from '@actor/core';

import type { RecordedLease } from '../src/lease/process-rows.ts';
import type { ClusterStore } from '../src/log/cluster-tables.ts';
import { leaseTableMark } from '../src/log/leader-table.ts';
import type { Client, Content, LogRow, SimulatedLease, SimulatedMember } from './simulated-content.ts';
import type { SimulatedSessions } from './simulated-sessions.ts';

interface Server {
  readonly hasLeaseTable: (nodeId: string) => boolean;
  readonly isPooled: (nodeId: string) => boolean;
  readonly sessions: SimulatedSessions;
  readonly endedEarly: string[];
}

/** One client's access to the simulated tables. */
interface Tables {
  /** Runs a statement that doesn't write. */
  readonly read: <T>(body: () => T) => Promise<T>;
  readonly run: <T>(body: () => T) => Promise<T>;
  readonly runFirst: <T>(body: () => T) => Promise<T>;
  readonly nowMs: () => number;
  readonly content: () => Content;
  readonly isWritable: (row: LogRow | undefined) => row is LogRow;
  readonly changeHead: (change: Partial<LogRow>) => void;
  readonly setMembers: (change: (members: Map<string, SimulatedMember>) => void) => void;
  readonly storeLeases: (leases: Content['leases']) => void;
}

export function simulatedLeases(
  database: Server,
  client: Client,
  { read, run, runFirst, nowMs, content, isWritable, changeHead, setMembers, storeLeases }: Tables,
): Pick<ClusterStore, 'leases' | 'processes'> {
  const readHead = (): LogRow | undefined => content().logs.get('');
  const setLeases = (change: (leases: Map<number, SimulatedLease>) => void): void => {
    const leases = new Map(content().leases);
    change(leases);
    storeLeases(leases);
  };
  const isPooled = database.isPooled(client.nodeId);
  const recordedLeases = (): RecordedLease[] =>
    [...content().leases.values()].flatMap(({ host, beat, isClosed, process }) => {
      const member = process && content().members.get(process.nodeId);
      if (isClosed || process === undefined || member === undefined) return [];
      const hasSessionEnded = database.sessions.hasEnded(process);
      return { ...process, host, beat, hasSessionEnded, seenAt: String(member.seenMs) };
    });
  return {
    leases: {
      checkSupport: () =>
        read(() => ({
          hasTable: database.hasLeaseTable(client.nodeId),
          detectsFailover: true,
          hiddenFunctions: [],
        })),
      renew: ({ host, beat, leaseMs, knownIndex, heard, key, term: ownTerm, leadsForMs, process: own }) =>
        runFirst(() => {
          const head = readHead();
          const leads = head?.leaderKey === key && head.term === ownTerm;
          if (leads) changeHead({ leaderUntilMs: nowMs() + leadsForMs });
          if (!isWritable(head) || head.lastIndex < knownIndex) return undefined;
          const { term, leader, leaderKey, leaderUntilMs, floor } = head;
          const hearsLeader =
            leader === undefined || leaderUntilMs <= nowMs() || leaderKey === key || heard.includes(leader);
          const row = content().leases.get(host);
          const isRenewed = hearsLeader && floor <= host && !row?.isClosed && (row?.beat ?? 0) < beat;
          const createdAt = row?.createdAt ?? String(nowMs());
          const session = isPooled ? undefined : database.sessions.recordOf(client.runtime);
          const process = own && session && { ...own, ...session };
          if (isRenewed)
            setLeases((leases) =>
              leases.set(host, { host, beat, leaseMs, createdAt, process, isClosed: false }),
            );
          const effects = {
            isLeadershipRenewed: leads,
            createdAt: isRenewed ? createdAt : undefined,
          };
          return { term, leaderKey, hearsLeader, ...effects };
        }),
      list: (host) =>
        read(() => [...content().leases.values()].filter((row) => row.host === (host ?? row.host))),
      close: (host, beat) =>
        run(() => {
          const known = content().leases.get(host);
          if (!isWritable(readHead()) || (known !== undefined && known.beat !== beat)) return false;
          const row = known ?? { host, beat: 0, leaseMs: 0, createdAt: String(nowMs()) };
          setLeases((leases) => leases.set(host, { ...row, isClosed: true }));
          return true;
        }),
      delete: (hosts) => run(() => setLeases((leases) => hosts.forEach((host) => leases.delete(host)))),
    },
    processes: {
      isDirect: () => read(() => !isPooled),
      withdrawPredecessors: (nodeId, address) =>
        run(() =>
          setLeases((leases) => {
            for (const row of leases.values())
              if (row.process?.nodeId === nodeId && row.process.address === address)
                leases.set(row.host, { ...row, process: undefined });
          }),
        ),
      list: (addresses) => read(() => recordedLeases().filter(({ address }) => addresses.includes(address))),
      end: ({ host, beat, seenAt }, address) =>
        run(() => {
          const row = content().leases.get(host);
          if (row?.process === undefined || row.beat !== beat || row.isClosed) return false;
          if (!isWritable(readHead()) || !database.sessions.hasEnded(row.process)) return false;
          const { nodeId, key } = row.process;
          setLeases((leases) => leases.set(host, { ...row, isClosed: true, leaseMs: 0 }));
          if (readHead()?.leaderKey === key)
            changeHead({ leader: undefined, leaderKey: leaseTableMark, leaderUntilMs: 0 });
          setMembers((members) => {
            const member = members.get(nodeId);
            if (member === undefined || member.isBarred || String(member.seenMs) !== seenAt) return;
            if (formatAddress(member.address) === formatAddress(address)) members.delete(nodeId);
          });
          database.endedEarly.push(nodeId);
          return true;
        }),
    },
  };
}
