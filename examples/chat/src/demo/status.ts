// What the demo tells the page of its nodes, at `GET /demo`.

export interface NodeStatus {
  readonly name: string;
  readonly state: 'starting' | 'up' | 'draining' | 'killed';
  readonly version: number;
}

export interface FleetStatus {
  readonly nodes: readonly NodeStatus[];
  /** A kill or a deploy is under way. Raft needs two of the three nodes, so the next one has to wait. */
  readonly isBusy: boolean;
}
