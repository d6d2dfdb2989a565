// A consensus with only the eight basic methods, over a table that all nodes share. The oldest node leads.

import type { ConsensusStatus } from '@actor/core';
import { type BasicConsensus, basicConsensus, type PluginContext } from '@actor/core/plugin';
import type { ClusterConfig } from '../../src/index.ts';

export class Table {
  value: Uint8Array = new Uint8Array();
  readonly running = new Set<string>();

  /** Returns the options of a node whose consensus has these methods replaced. */
  config(overrides: Partial<Record<keyof BasicConsensus, unknown>> = {}): Partial<ClusterConfig> {
    return {
      consensus: basicConsensus((context) =>
        Object.assign(new TableConsensus(this, context), overrides as object),
      ),
    };
  }
}

export class TableConsensus implements BasicConsensus {
  readonly context: PluginContext;
  readonly calls: string[] = [];
  readonly #table: Table;

  constructor(table: Table, context: PluginContext) {
    this.#table = table;
    this.context = context;
  }

  start(): unknown {
    this.#table.running.add(this.context.nodeId);
    return this.calls.push('start');
  }

  stop(): unknown {
    this.#table.running.delete(this.context.nodeId);
    return this.calls.push('stop');
  }

  async propose(value: Uint8Array): Promise<void> {
    this.#table.value = value;
  }

  async read(): Promise<Uint8Array> {
    return this.#table.value;
  }

  status(): ConsensusStatus {
    return [...this.#table.running][0] === this.context.nodeId ? 'leader' : 'follower';
  }

  leader(): string {
    return [...this.#table.running][0] ?? '';
  }

  addNode(nodeId: string, address: string): unknown {
    return this.calls.push(`add ${nodeId} ${address}`);
  }

  removeNode(nodeId: string): unknown {
    return this.calls.push(`remove ${nodeId}`);
  }
}
