// A node with the default logger. It logs some lines, and then stops or fails to start. After that it kills its
// process, as NestJS does, so that no exit handler can write the rest of the log.

import { ClusterManager } from '@actor/cluster';
import { Simulation } from '@actor/core/testkit';
import { memory } from '@actor/transport-memory';

const {
  lines = 0,
  fails,
  isCaptured,
  isSimulated,
  exits,
  deadlineMs = 600_000,
} = JSON.parse(process.argv[2]);
if (isCaptured) process.stdout.write = process.stdout.write.bind(process.stdout);
const simulation = isSimulated ? new Simulation() : undefined;
const cluster = new ClusterManager({
  clusterName: 'test',
  nodeName: 'a',
  runtime: simulation?.runtime('a'),
  transport(context) {
    for (let line = 0; line < lines; line += 1) context.logger.info({ line }, 'x'.repeat(1_000));
    if (fails) throw new Error('no transport');
    return memory()(context);
  },
});
const ended = cluster.start().then(
  () => cluster.stop({ deadlineMs }),
  () => {},
);
for await (const _ of fails || isSimulated ? [] : cluster.events());
process.send('stopped');
await (simulation?.settle(ended) ?? ended);
if (exits) process.exit();
process.kill(process.pid, 'SIGKILL');
