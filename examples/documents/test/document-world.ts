// Creates a shared document on three simulated nodes.
import { type ActorRef, withHeaders } from '@actor/core';
import { type TestCluster, testCluster } from '@actor/testkit';
import { app, type Handles, socketLimits } from '../src/server/app.ts';
import type { Document } from '../src/server/protocol.ts';
import { SimulatedEditor } from './simulated-editor.ts';
import { simulatedNodes } from './simulated-nodes.ts';

interface World {
  readonly cluster: TestCluster<Handles>;
  readonly deploy: () => Promise<unknown>;
  readonly as: (user: string) => ActorRef<typeof Document>;
  readonly open: (user: string, node?: number, protocol?: string) => SimulatedEditor;
}

/** Ada owns the document, Bob may edit it, and Eve may read it. */
export function withDocument(
  body: (world: World) => Promise<void>,
  options: { seed?: number; seeds?: number } = {},
) {
  const { host, connect } = simulatedNodes(app, socketLimits);
  return testCluster({ host, ...options }, async (cluster) => {
    const as = (subject: string) => withHeaders(cluster.app.documents.get('a'), { subject });
    await as('ada').ask.create('Notes');
    await as('ada').ask.share({ user: 'bob', access: 'editor' });
    await as('ada').ask.share({ user: 'eve', access: 'reader' });
    const open = (subject: string, node = 1, protocol?: string) =>
      new SimulatedEditor(() =>
        connect(node, ({ documents }) => ({ entity: documents.get('a'), subject, protocol })),
      );
    await body({ cluster, deploy: () => cluster.deploy(host), as, open });
  });
}
