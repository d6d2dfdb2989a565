// A node:cluster worker that binds a free TCP port and a free UDP port, and reports both to the primary.

import { pluginHost, systemDatagrams } from '@actor/core/plugin';
import { tcp } from '@actor/transport-tcp';

const transport = tcp({ secret: 'a secret for the tests of workers' });
const host = pluginHost({ nodeId: process.env.NODE_ID, clusterName: 'test', transport });
await host.start();
const datagrams = await systemDatagrams().bind({ host: '127.0.0.1', port: 0 });
process.send({ tcp: host.address().port, udp: datagrams.address().port });
process.on('disconnect', () => process.exit());
