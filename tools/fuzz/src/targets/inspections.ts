// Fuzzes node inspection messages and the CLI output that is rendered from them.
import { actor, protocol, silentLogger, tell } from '@actor/core';
import { ClusterManager } from '../../../../packages/cluster/src/cluster-manager.ts';
import { inspectionProtocol } from '../../../../packages/cluster/src/operations/monitoring/inspector-message.ts';
import { memory, memoryFabric } from '../../../../packages/transport-memory/src/index.ts';
import { formatStatus } from '../../../../packages/ops/src/cli/status.ts';
import { formatTopLines } from '../../../../packages/ops/src/cli/top.ts';
import { plainOutputFormat } from '../../../../packages/ops/src/cli/text.ts';
import { buildReport } from '../../../../packages/ops/src/page/report.ts';
import { protocolTarget } from '../node-messages.ts';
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

export const inspections: FuzzTarget = protocolTarget(
  inspectionProtocol,
  [
    { id: 3, request: 4_096 },
    { id: 3, reply: node },
  ],
  (message) => {
    if (!('reply' in message)) return;
    const snapshot = { clusterName: 'shop', atMs: 1, by: 'a', nodes: [message.reply], missing: [] };
    formatStatus(buildReport(snapshot), plainOutputFormat);
    formatTopLines(buildReport(snapshot), plainOutputFormat);
  },
);
