// The application of each simulated node: documents, an account, a presence list and a workflow behind a gateway.
import { replicatedState } from '@actor/cluster';
import type { Entity, StateStoreFactory } from '@actor/core';
import type { SimulatedProcess } from '@actor/testkit';
import { workflows } from '@actor/workflow';
import { type Access, presenceEntity } from '../../../src/index.ts';
import type { SimulatedGateway } from '../../internet.ts';
import { createGateway } from '../gateways.ts';
import { Account, accountId, type AccountPage, createAccount } from './account-page.ts';
import { Document, documentIds, type DocumentV0, exposedProtocols } from './contract.ts';
import { createDocument } from './document.ts';
import { createJob, JobRun } from './job-page.ts';
import { NodeWatcher } from './node-watcher.ts';
import { observeStore } from './observed-store.ts';
import { People } from './presence-tabs.ts';
import { recheckMs } from './reader.ts';
import { versionAt } from './scenario.ts';
import { bannedUser, type Shared } from './shared.ts';

function createStore({ runtime, nodeId }: SimulatedProcess, shared: Shared): StateStoreFactory {
  const { simulation, scenario, database, findings } = shared;
  const calm = new AbortController();
  simulation.after(Math.max(0, scenario.calmMs - simulation.nowMs), () => calm.abort());
  const store =
    scenario.store === 'replicated' ? replicatedState() : () => database.connect(runtime, calm.signal);
  return observeStore(
    store,
    (key) => shared.historyOf(key),
    findings,
    (key) => shared.owners.onLoad(key, nodeId),
  );
}

function exposePresence({ cluster }: SimulatedProcess, web: SimulatedGateway): void {
  // The load balancer has no health checks, so a tab may need several attempts to reach another gateway.
  const people = cluster.entities(presenceEntity(People, { lingerMs: 4_000 }), { shards: 4 });
  web.exposures.add(People, { messages: ['join', 'list'], to: ({ key }: Access) => people.get(key) });
}

function exposeJobs(
  { cluster, runtime }: SimulatedProcess,
  web: SimulatedGateway,
  store: StateStoreFactory,
): void {
  // Keep finished runs forever, because clocks can jump by days.
  const jobs = workflows(cluster, createJob(runtime), { store, shards: 4, keepMs: Infinity });
  web.exposures.add(JobRun, {
    messages: ['start', 'cancel', 'status'],
    to: ({ key }: Access) => jobs.get(key),
  });
}

/**
 * Starts the application, and resolves with the node's own watcher once the node has joined the cluster.
 * @param accountPage - Returns the page that watches the account, once it is open.
 */
export async function serve(
  process: SimulatedProcess,
  shared: Shared,
  accountPage: () => AccountPage | undefined,
): Promise<NodeWatcher> {
  const { cluster, nodeId } = process;
  const { simulation, scenario, internet, bannedFromMs } = shared;
  const version = versionAt(scenario, simulation.nowMs);
  const store = createStore(process, shared);
  const definition = createDocument(process, shared, version) as Entity<
    (typeof DocumentV0)['messages'],
    unknown,
    void
  >;
  const documents = cluster.entities(definition, { store, shards: 4, passivateAfterMs: 1_000 });
  const web = createGateway(process, simulation, { recheckMs, ownerHeader: true });
  const exposedVersion = version === 0 && scenario.gatewaysKeepViews ? 2 : version;
  const exposed = exposedProtocols[exposedVersion];
  shared.exposedVersions.set(web, exposedVersion);
  web.exposures.add(exposed, {
    messages: [...exposed.methods.keys()].filter((name) => name !== 'receive' && name !== 'block'),
    to: ({ user, key }: Access) =>
      (user.subject !== bannedUser || simulation.nowMs < bannedFromMs) && documents.get(key.toLowerCase()),
  });
  const accounts = cluster.entities(createAccount(shared), { store, shards: 4, passivateAfterMs: 1_000 });
  web.exposures.add(Account, { messages: ['open', 'creation'], to: () => accounts.get(accountId) });
  if (scenario.hasPresence) exposePresence(process, web);
  if (scenario.hasWorkflow) exposeJobs(process, web, store);
  shared.owners.routes.set(web, () => cluster.locate(documents.get(documentIds[0])));
  internet.gateways.set(nodeId, web);
  await Promise.all([cluster.open(web), process.started]);
  process.every(2_000, () => accountPage()?.deleteIfDue(() => accounts.delete(accountId)));
  return new NodeWatcher(process, shared, documents.get(documentIds[0]).as(Document));
}
