// The packages that an application with a gateway and its clients needs. The latest release has a bundle of this file, so that a test
// can run the nodes, gateways and clients of both versions in one process.
export { connect, reliable } from '@actor/client';
export { ClusterManager } from '@actor/cluster';
export { actor, ask, protocol, silentLogger, stream, tell, topic } from '@actor/core';
export { gateway } from '@actor/gateway';
export { tcp } from '@actor/transport-tcp';
