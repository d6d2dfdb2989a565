// A production-ready node: shopping carts on three machines behind an HTTP server, with health checks,
// metrics and graceful shutdown. All per-machine settings come from environment variables.

// PID 1 in a container ignores signals that have no handler, so install one before loading anything else.
const exitImmediately = (): never => process.exit();
process.once('SIGTERM', exitImmediately);

const { createServer } = await import('node:http');
const { ClusterManager, replicatedState } = await import('@actor/cluster');
const { dns } = await import('@actor/discovery-dns');
const { staticDiscovery } = await import('@actor/discovery-static');
const { admin, prometheus, stopOnSignal } = await import('@actor/ops');
const { fileStorage, raft } = await import('@actor/raft');
const { tcp } = await import('@actor/transport-tcp');
const { api } = await import('./api.ts');
const { cart } = await import('./cart.ts');

const {
  NODE_NAME = 'one', // unique per machine, and stable across restarts
  NODE_HOST = '127.0.0.1', // the address at which the other machines reach this one
  NODE_ZONE, // the availability zone; Raft spreads its voters over the zones
  HTTP_HOST, // the address of the HTTP and admin ports; if unset, all interfaces, IPv4 and IPv6
  NODES = '127.0.0.1:8081', // the addresses of all nodes, identical on every machine
  NODES_NAME, // instead of NODES: a DNS name that resolves to all nodes
  CLUSTER_SECRET, // identical on every machine; generate it with: openssl rand -base64 32
  ADMIN_TOKEN, // for operators; without it, the admin endpoint listens only on this machine
  METRICS_TOKEN, // for Prometheus; it can only read metrics and health
  BACKUP_TOKEN, // required to download backups
  DATA_DIR, // a directory on a persistent disk; if unset, the Raft log is in memory
  REQUEST_TIMEOUT_MS = '5000', // the maximum time that a request waits for an actor
  DRAIN_MS = '5000', // must exceed the time the load balancer needs to detect an unready node
} = process.env;

const metrics = prometheus();
const cluster = new ClusterManager({
  clusterName: 'shop',
  nodeName: NODE_NAME,
  host: NODE_HOST,
  port: 8081,
  metadata: NODE_ZONE ? { zone: NODE_ZONE } : {},
  transport: tcp({ secret: CLUSTER_SECRET }),
  ...(NODES_NAME === undefined
    ? { discovery: staticDiscovery(NODES.split(',')), bootstrapExpect: NODES.split(',').length }
    : { discovery: dns({ type: 'address', name: NODES_NAME, port: 8081 }), bootstrapExpect: 3 }),
  consensus: raft({ storage: DATA_DIR === undefined ? undefined : fileStorage({ dir: `${DATA_DIR}/raft` }) }),
  askTimeoutMs: Number(REQUEST_TIMEOUT_MS),
  metrics,
});
const carts = cluster.entities(cart, { store: replicatedState() });
const server = createServer(api(carts));

stopOnSignal(cluster, { servers: [server], drainMs: Number(DRAIN_MS), leave: DATA_DIR === undefined });
process.off('SIGTERM', exitImmediately);
const tokens = {
  token: ADMIN_TOKEN,
  metricsToken: METRICS_TOKEN || undefined,
  backupToken: BACKUP_TOKEN || undefined,
};
await cluster.open(admin({ metrics, ...tokens, host: ADMIN_TOKEN ? (HTTP_HOST ?? '::') : '127.0.0.1' }));
await cluster.start();
server.listen(3000, HTTP_HOST);

for await (const event of cluster.events()) {
  // A failed node can't recover, so shut down and let the supervisor restart it.
  if (event.kind === 'status-changed' && event.status === 'failed') process.kill(process.pid, 'SIGTERM');
}
