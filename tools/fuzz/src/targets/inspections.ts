// Fuzzes node inspection messages and the CLI output that is rendered from them.
import { actor, protocol, silentLogger, tell } from '@actor/core';
import { ClusterManager } from '../../../../packages/cluster/src/cluster-manager.ts';
import {
  decodeMessage,
  encodeReply,
  encodeRequest,
} from '../../../../packages/cluster/src/operations/monitoring/inspector-message.ts';
import { memory, memoryFabric } from '../../../../packages/transport-memory/src/index.ts';
import { formatStatus } from '../../../../packages/ops/src/cli/status.ts';
import { formatTopLines } from '../../../../packages/ops/src/cli/top.ts';
import { plainOutputFormat } from '../../../../packages/ops/src/cli/text.ts';
import { buildReport } from '../../../../packages/ops/src/page/report.ts';
import type { FuzzTarget } from '../target.ts';

async function inspected() {
  const transport = memory({ fabric: memoryFabric() });
  const node = new ClusterManager({ clusterName: 'shop', nodeName: 'a', transport, logger: silentLogger });
  await node.start();
  node.registerActor(actor(protocol('cart', { add: tell<string>() }), { on: { add: () => {} } }), {
    name: 'cart',
  });
  const inspection = node.inspect();
  await node.stop();
  return inspection;
}

const node = await inspected();

export const inspections: FuzzTarget = {
  seeds: [
    encodeRequest({ ask: 3, maxBytes: 4_096 }),
    encodeReply({ answers: 3, node }, 1_000_000) ?? new Uint8Array(1),
  ],
  read: (input) => {
    const message = decodeMessage(input);
    if (message === undefined || !('node' in message)) return;
    const snapshot = { clusterName: 'shop', atMs: 1, by: 'a', nodes: [message.node], missing: [] };
    formatStatus(buildReport(snapshot), plainOutputFormat);
    formatTopLines(buildReport(snapshot), plainOutputFormat);
  },
};
