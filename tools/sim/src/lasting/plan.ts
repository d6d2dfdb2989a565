// What a seed of `pnpm sim lasting` draws before its nodes start.
import type { RandomStream } from '@actor/core/testkit';
import type { Size } from '../job.ts';

/** The parts that can fail in each backend, besides the links between nodes. */
const partsByBackend = {
  /** Raft, with the log and the states in memory. */
  memory: [],
  /** Raft, with the log on disk and the states in memory. */
  log: ['log'],
  /** Raft, with the log and the states on two disks. */
  disk: ['log', 'replica'],
  /** Consensus and states in the database. */
  database: ['database'],
  /** Raft with the log on disk, and the states in the database. */
  mixed: ['log', 'database'],
} as const;

/** The part that each fault hits. `peer` is the link to one other node, and `peers` the links to all of them. */
const partByFault = {
  'broken-peer': 'peer',
  'no-send-peer': 'peer',
  'no-receive-peer': 'peer',
  'slow-peer': 'peer',
  'lossy-peer': 'peer',
  'slow-peers': 'peers',
  'lossy-peers': 'peers',
  'broken-database': 'database',
  'no-send-database': 'database',
  'no-receive-database': 'database',
  'slow-database': 'database',
  'lossy-database': 'database',
  'slow-log': 'log',
  'stalled-log': 'log',
  'hiccuping-log': 'log',
  'slow-replica': 'replica',
  'stalled-replica': 'replica',
  'hiccuping-replica': 'replica',
} as const;

export type Backend = keyof typeof partsByBackend;
export type FaultName = keyof typeof partByFault;
export const backends = Object.keys(partsByBackend) as readonly Backend[];
export const faultNames = Object.keys(partByFault) as readonly FaultName[];
export const roles = ['control-leader', 'store-leader', 'follower', 'observer'] as const;
export type Role = (typeof roles)[number];

export interface Plan {
  readonly backend: Backend;
  readonly nodes: number;
  readonly hasGossip: boolean;
  /** Whether the nodes hold locks. A node without a lock gives up sooner, and so is more easily misjudged. */
  readonly hasLocks: boolean;
  readonly fault: FaultName;
  readonly faultMs: number;
  readonly part: (typeof partByFault)[FaultName];
  /** The role of the faulty node, `all` for every node, or undefined to draw it from the roles that exist. */
  readonly victim: Role | 'all' | undefined;
}

const isLink = (fault: FaultName): boolean => ['peer', 'peers'].includes(partByFault[fault]);

export const hasStoreGroup = (backend: Backend): boolean => backend !== 'database' && backend !== 'mixed';

/** @throws TypeError if the fixed parameters are unknown, or don't fit together. */
export function drawPlan(random: RandomStream, size: Size = {}): Plan {
  if (size.copies === true && Object.keys(size).length > 1)
    throw new TypeError('--copies takes no other flag.');
  const fixedVictim = choices('victim', [...roles, 'all'] as const, size.victim);
  const victim = size.victim === undefined ? undefined : fixedVictim[0];
  const backendsOf = (fault: FaultName): readonly Backend[] =>
    choices('backend', backends, size.backend).filter(
      (backend) =>
        (isLink(fault) || partsByBackend[backend].some((part) => part === partByFault[fault])) &&
        (victim !== 'store-leader' || hasStoreGroup(backend)) &&
        (victim !== 'observer' || backend !== 'database'),
    );
  const possible = choices('fault', faultNames, size.fault).filter(
    (fault) => backendsOf(fault).length > 0 && !(victim === 'all' && isLink(fault)),
  );
  if (possible.length === 0) throw new TypeError("--fault, --backend and --victim don't fit together.");
  if (size.nodes !== undefined && size.nodes < 3) throw new TypeError('--nodes must be at least 3.');
  const fault = random.pick(possible);
  const backend = random.pick(backendsOf(fault));
  const nodes = random.pick([3, 4, 5]);
  const hasGossip = random.chance(0.3);
  const hitsAll = random.chance(1 / 6) && !isLink(fault);
  return {
    backend,
    // Of four nodes, three vote.
    nodes: size.nodes ?? (victim === 'observer' ? 4 : nodes),
    hasGossip,
    hasLocks: random.chance(0.6),
    fault,
    faultMs: size.faultsMs ?? 300_000,
    part: partByFault[fault],
    victim: victim ?? (hitsAll ? 'all' : undefined),
  };
}

function choices<T extends string>(flag: string, all: readonly T[], fixed: string | undefined): readonly T[] {
  const found = all.filter((one) => fixed === undefined || one === fixed);
  if (found.length === 0) throw new TypeError(`--${flag} must be one of ${all.join(', ')}, not "${fixed}".`);
  return found;
}
