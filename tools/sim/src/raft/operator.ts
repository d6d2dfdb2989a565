// Who looks after a simulated group: takes nodes out and lets them in again, and knows how much the group survives.
import type { Mend, RandomStream, Simulation } from '@actor/core/testkit';
import type { Invariants } from './invariants.ts';
import type { Node, Process } from './node.ts';
import { hasMajority } from './quorums.ts';

export interface OperatorOptions {
  readonly simulation: Simulation;
  readonly nodes: readonly Node[];
  readonly invariants: Invariants;
}

const retryMs = 500;
const lookAgainMs = 2_000;

export class Operator {
  readonly #options: OperatorOptions;
  readonly #random: RandomStream;
  /** Nodes that are being taken out, or let in again. */
  readonly #outside = new Set<Node>();
  /** Nodes that were ever taken out. */
  readonly #removed = new Set<Node>();

  constructor(options: OperatorOptions) {
    this.#options = options;
    this.#random = options.simulation.random('operator');
  }

  /**
   * Whether a majority of sound disks is left without those of the nodes: of the voters, and of all nodes as long as some of
   * them do not know yet that there is a cluster. Who is being taken out does not count, as that may come at any moment.
   */
  canLose(...lost: readonly Node[]): boolean {
    const { nodes, invariants } = this.#options;
    const others = nodes.filter((other) => !lost.includes(other) && !this.#outside.has(other));
    const sound = others.map(({ member }) => member).filter(({ isFounded, isHurt }) => isFounded && !isHurt);
    return (
      sound.length * 2 > nodes.length &&
      invariants.configurations.every((configuration) =>
        hasMajority(configuration, (id) => sound.some((member) => member.id === id)),
      )
    );
  }

  /**
   * Whether the node can lose its disk and get a copy of that of the other one. Of one or two voters, a copy can't be told from a node
   * that got another name, while the original is away.
   */
  canCopy(node: Node, from: Node): boolean {
    const { configurations, configuredAt } = this.#options.invariants;
    const areMany = configurations.every(({ voters, outgoing }) =>
      [voters, outgoing].every(({ length }) => length === 0 || length > 2),
    );
    const { isFounded, isHurt, log } = from.member;
    return node !== from && areMany && isFounded && !isHurt && log.kept >= configuredAt && this.canLose(node);
  }

  /** @returns What lets the node in again, with an empty disk if that is asked for. */
  remove(node: Node, isWiped: boolean): Mend | undefined {
    if (this.#outside.has(node) || !this.canLose(node)) return undefined;
    this.#outside.add(node);
    this.#removed.add(node);
    const removed = this.#anyOther(node).call(({ raft }) => raft.removeNode(node.nodeId));
    return () => {
      if (isWiped && this.canLose(node)) node.wipe();
      void removed.then(() => this.#admit(node));
    };
  }

  /** Again and again until the signal aborts: a removal whose outcome nobody knows may come after the admission. */
  async admitAll(end: AbortSignal): Promise<void> {
    await Promise.all([...this.#removed].map((node) => this.#keep(node, end)));
  }

  async #keep(node: Node, end: AbortSignal): Promise<void> {
    while (!end.aborted) {
      await this.#admit(node);
      await this.#pause(lookAgainMs);
    }
  }

  /** Until the node is in. */
  async #admit(node: Node): Promise<void> {
    node.start();
    const address = { host: node.nodeId, port: 1 };
    const admitted = async ({ raft }: Process): Promise<true> => {
      await raft.addNode(node.nodeId, address);
      return true;
    };
    while ((await this.#anyOther(node).call(admitted)) !== true) await this.#pause(retryMs);
    this.#outside.delete(node);
  }

  #pause(forMs: number): Promise<void> {
    return new Promise((resolve) => this.#options.simulation.after(forMs, resolve));
  }

  #anyOther(node: Node): Node {
    return this.#random.pick(this.#options.nodes.filter((other) => other !== node));
  }
}
