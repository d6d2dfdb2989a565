// The harness of the transport suite.

import { strict as assert } from 'node:assert';

import type { NodeAddress, NodeId } from '../../runtime/node.ts';
import type { TransportFeatures } from '../../plugin/transport.ts';
import { BaseHarness, type CaseDefinition } from '../case-definition.ts';
import type { TransportFixture, TransportNode } from './transport-fixture.ts';
import { TransportRecorder } from './transport-recorder.ts';

/** The definition of one transport case. */
export type TransportCase = CaseDefinition<TransportHarness, keyof TransportFeatures>;

/**
 * Creates and records the transports of one case. At the end it stops them and validates their event logs.
 */
export class TransportHarness extends BaseHarness<TransportFixture> {
  readonly #recorders: TransportRecorder[] = [];

  make(node: TransportNode): TransportRecorder {
    const recorder = new TransportRecorder(this.fixture.make(node));
    this.#recorders.push(recorder);
    return recorder;
  }

  async start(nodeId: NodeId, node: Omit<TransportNode, 'nodeId'> = {}): Promise<TransportRecorder> {
    const recorder = this.make({ ...node, nodeId });
    await this.settle(recorder.transport.start());
    return recorder;
  }

  /** Starts two nodes and links them. */
  async startLinkedPair(): Promise<readonly [TransportRecorder, TransportRecorder]> {
    const [a, b] = [await this.start('a'), await this.start('b')];
    await this.link(a, b);
    return [a, b];
  }

  /** Links `a` to `b` by sending a control frame, which is then removed from the log. */
  async link(a: TransportRecorder, b: TransportRecorder): Promise<void> {
    const greeting = new TextEncoder().encode('greeting');
    const before = b.frames().length;
    assert.equal(a.transport.send(b.address, greeting, 'control'), true, 'the first frame must be accepted');
    await this.eventually(() => b.frames().length > before, 'the greeting');
    const at = b.log.findLastIndex((record) => record.kind === 'frame');
    b.log.splice(at, 1);
    const isUp = (): boolean => a.links().at(-1)?.startsWith('+') === true;
    await this.eventually(isUp, 'link-up at the dialer');
  }

  /** Returns the address of a node that has been stopped. */
  async unusedAddress(): Promise<NodeAddress> {
    const stopped = await this.start('gone');
    const { address } = stopped;
    await this.settle(stopped.transport.stop());
    return address;
  }

  async close(): Promise<void> {
    for (const { transport } of this.#recorders) await this.settle(transport.stop({ deadlineMs: 100 }));
    await this.fixture.close();
    for (const recorder of this.#recorders) recorder.checkLog();
  }
}

/** Returns the `run` of a case that begins with two linked nodes. */
export function withLinkedPair(
  run: (a: TransportRecorder, b: TransportRecorder, harness: TransportHarness) => Promise<void>,
): TransportCase['run'] {
  return async (harness) => run(...(await harness.startLinkedPair()), harness);
}
