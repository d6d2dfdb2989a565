// What a seed of `pnpm sim lasting` draws before its nodes start.
import type { RandomStream } from '@actor/core/testkit';
import type { Size } from '../job.ts';

/** The parts that can fail in each backend, besides the links between nodes and the entities. */
const partsByBackend = {
  /** Raft, with the log and the states in memory. */
  memory: ['copy', 'leader'],
  /** Raft, with the log on disk and the states in memory. */
  log: ['log', 'copy', 'leader'],
  /** Raft, with the log and the states on two disks. */
  disk: ['log', 'replica', 'copy', 'leader'],
  /** Consensus and states in the database. */
  database: ['database', 'pool'],
  /** Raft with the log on disk, and the states in the database. */
  mixed: ['log', 'leader', 'database', 'pool'],
} as const;

/**
 * The part that each fault hits. `peer` is the link to one other node, and `peers` the links to all of them. A load breaks
 * nothing, but keeps the `pool` of database connections or an `entity` busy. A `limit` is that of the store or of the memory.
 */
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
  'full-replica': 'replica',
  'slow-join': 'copy',
  'leaderless-stops': 'leader',
  'full-store': 'limit',
  'fan-out': 'limit',
  'read-only-database': 'database',
  'full-pool': 'pool',
  'locked-row': 'pool',
  'slow-handler': 'entity',
  'hot-entity': 'entity',
  'saturating-handlers': 'processor',
  rollback: 'processor',
  'paused-deploy': 'processor',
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
  /** Whether all nodes are replaced during the load, one after another. */
  readonly hasDeploy: boolean;
  readonly totalMaxBytes: number | undefined;
  readonly entitiesMaxBytes: number | undefined;
  readonly fault: FaultName;
  readonly faultMs: number;
  readonly part: (typeof partByFault)[FaultName];
  /** The role of the faulty node, `all` for every node, or undefined to draw it from the roles that exist. */
  readonly victim: Role | 'all' | undefined;
}

const isLink = (fault: FaultName): boolean => ['peer', 'peers'].includes(partByFault[fault]);

const isBusy = (fault: FaultName): boolean => partByFault[fault] === 'processor';

/** These faults choose their nodes themselves. */
const hasNoVictim = (fault: FaultName): boolean => ['copy', 'leader', 'limit'].includes(partByFault[fault]);

const canHitAll = (fault: FaultName): boolean =>
  !isLink(fault) && fault !== 'paused-deploy' && !hasNoVictim(fault);

export const isLoad = (fault: FaultName): boolean => ['pool', 'entity'].includes(partByFault[fault]);

const canHaveDeploy = (fault: FaultName): boolean => isLoad(fault) || partByFault[fault] === 'limit';

export const hasStoreGroup = (backend: Backend): boolean => backend !== 'database' && backend !== 'mixed';

const hasPart = (backend: Backend, fault: FaultName): boolean =>
  isLink(fault) || [...partsByBackend[backend], 'entity', 'processor', 'limit'].includes(partByFault[fault]);

/**
 * Both of two Raft nodes vote, so a fault of their link or of a log costs the quorum, and so does a deploy. A fault of the
 * links to all peers is the same as that of one link. One node can't take the work of two busy ones.
 */
const fitsTwoNodes = (backend: Backend, fault: FaultName): boolean =>
  backend === 'database'
    ? partByFault[fault] !== 'peers' && !isBusy(fault)
    : ['database', 'replica'].includes(partByFault[fault]);

/** @throws TypeError if the fixed parameters are unknown, or don't fit together. */
export function drawPlan(random: RandomStream, size: Size = {}): Plan {
  if (size.copies === true && Object.keys(size).length > 1)
    throw new TypeError('--copies takes no other flag.');
  if (size.nodes !== undefined && size.nodes < 2) throw new TypeError('--nodes must be at least 2.');
  const fixedVictim = choices('victim', [...roles, 'all'] as const, size.victim);
  const victim = size.victim === undefined ? undefined : fixedVictim[0];
  const backendsOf = (fault: FaultName, isPair: boolean): readonly Backend[] =>
    choices('backend', backends, size.backend).filter(
      (backend) =>
        hasPart(backend, fault) &&
        (!isPair || fitsTwoNodes(backend, fault)) &&
        (victim !== 'store-leader' || hasStoreGroup(backend)) &&
        // Of two nodes, one may or may not lead both groups, so neither role is sure to exist.
        !(isPair && hasStoreGroup(backend) && (victim === 'follower' || victim === 'store-leader')) &&
        (victim !== 'observer' || (backend !== 'database' && !isPair)),
    );
  const faultsOf = (isPair: boolean): readonly FaultName[] =>
    choices('fault', faultNames, size.fault).filter(
      (fault) =>
        backendsOf(fault, isPair).length > 0 &&
        (victim !== 'all' || canHitAll(fault)) &&
        (victim === undefined || !hasNoVictim(fault)) &&
        (size.deploy !== true || canHaveDeploy(fault)),
    );
  // The rarer scenarios come from a stream of their own, so that adding one leaves the other seeds as they are.
  const rare = random.fork('scenario');
  const drawsPair = rare.chance(0.12) && faultsOf(true).length > 0;
  const isPair = size.nodes === undefined ? drawsPair : size.nodes === 2;
  const possible = faultsOf(isPair);
  if (possible.length === 0)
    throw new TypeError("--fault, --backend, --victim, --nodes and --deploy don't fit together.");
  const fault = random.pick(drawFamily(rare, possible));
  const backend = random.pick(backendsOf(fault, isPair));
  const nodes = random.pick([3, 4, 5]);
  const hasGossip = random.chance(0.3);
  const hitsAll = random.chance(isBusy(fault) ? 2 / 3 : 1 / 6) && canHitAll(fault);
  return {
    backend,
    // Of four nodes, three vote.
    nodes: size.nodes ?? (isPair ? 2 : victim === 'observer' ? 4 : nodes),
    hasGossip,
    // An aborted lock shows that a lease has ended.
    hasLocks: random.chance(0.6) || fault === 'saturating-handlers',
    hasDeploy: size.deploy ?? (rare.chance(1 / 3) && canHaveDeploy(fault)),
    totalMaxBytes: fault === 'full-store' ? rare.pick([700_000, 1_000_000]) : undefined,
    entitiesMaxBytes: fault === 'fan-out' ? rare.pick([300_000, 1_000_000]) : undefined,
    fault,
    faultMs: size.faultsMs ?? defaultMsOf(fault),
    part: partByFault[fault],
    victim: victim ?? (hitsAll ? 'all' : undefined),
  };
}

function defaultMsOf(fault: FaultName): number {
  // Work that a full store rejects needs time to back off.
  if (fault === 'full-store') return 120_000;
  // A load may need a second run, and shows its effect within a few leases.
  return isLoad(fault) || isBusy(fault) || hasNoVictim(fault) ? 60_000 : 300_000;
}

/** The faults that are drawn by themselves, each with the lowest number that draws it. */
const drawnFrom = [
  ['slow-join', 0.94],
  ['leaderless-stops', 0.9],
  ['full-store', 0.82],
  ['fan-out', 0.74],
  ['full-replica', 0.71],
] as const;

/** Narrows the possible faults down to the loads, the read-only database, busy nodes, a single fault, or all others. */
function drawFamily(random: RandomStream, possible: readonly FaultName[]): readonly FaultName[] {
  const loads = possible.filter(isLoad);
  const readOnly = possible.filter((fault) => fault === 'read-only-database');
  const busy = possible.filter(isBusy);
  const others = possible.filter(
    (fault) =>
      ![...loads, ...readOnly, ...busy].includes(fault) && !drawnFrom.some(([single]) => single === fault),
  );
  const drawn = random.next();
  const family = drawn < 0.16 ? loads : drawn < 0.21 ? readOnly : drawn < 0.33 ? busy : others;
  const [single] = drawnFrom.find(([, from]) => drawn > from) ?? [];
  if (single !== undefined && possible.includes(single)) return [single];
  return [family, others].find(({ length }) => length > 0) ?? possible;
}

function choices<T extends string>(flag: string, all: readonly T[], fixed: string | undefined): readonly T[] {
  const found = all.filter((one) => fixed === undefined || one === fixed);
  if (found.length === 0) throw new TypeError(`--${flag} must be one of ${all.join(', ')}, not "${fixed}".`);
  return found;
}
