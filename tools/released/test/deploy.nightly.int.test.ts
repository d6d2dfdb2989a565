// Takes node processes from the latest release to the current code, back, and forward again, and then upgrades the cluster.
// The release is refused from then on. Clients call all the time, and no call may fail.

import { describe, expect, test, type TestContext } from 'vitest';
import { hasPostgres } from '../../../packages/postgres/test/server.int.ts';
import { freePorts } from '../../testing/free-port.mjs';
import type { ObservedArchive } from '../data/archive/app.ts';
import { readFixture } from '../data/fixture.ts';
import { prepareCopies, restore } from './data-copy.ts';
import { allKinds, basicKinds, Clients } from './deploy/clients.ts';
import { nodeNames, Processes } from './deploy/processes.int.ts';
import { preparePrograms } from './deploy/programs.int.ts';

const programs = preparePrograms(new URL('deploy/node.ts', import.meta.url));
prepareCopies();

async function deployAndUpgrade(
  { onTestFinished }: TestContext,
  consensus: 'raft' | 'postgres',
  creator?: string,
): Promise<void> {
  const backend = consensus === 'raft' ? 'raft-cluster' : 'postgres';
  const fixture =
    creator === undefined ? undefined : readFixture<ObservedArchive>(creator, backend, 'archive');
  const processes = new Processes({
    consensus,
    location: await restore(fixture ?? (consensus === 'raft' ? {} : { sql: '' }), fixture !== undefined),
    ports: await freePorts(nodeNames.length),
    clockOffsetMs: fixture === undefined ? 0 : fixture.observed.copiedMs + 15_000 - Date.now(),
  });
  const clients = new Clients((name, input) => processes.ask(name, input), fixture ? basicKinds : allKinds);
  onTestFinished(() => processes.killAll());

  await processes.startAll(programs.released);
  clients.start();
  await clients.expectProgress('on the release');
  for (const version of ['current', 'released', 'current'] as const) {
    for (const name of nodeNames) {
      await processes.stop(name);
      await processes.start(name, programs[version]);
      await clients.expectProgress(`after node ${name} got the ${version} code`);
    }
    clients.kinds = allKinds;
  }
  await processes.ask('upgrade');
  await clients.expectProgress('after the upgrade');
  await processes.stop('c');
  await processes.expectRefusal(['c'], programs.released);
  await clients.expectProgress('after a node of the release was refused');
  await processes.start('c', programs.current);
  await clients.expectProgress('after that node has returned');
  await clients.stop();

  await processes.killAll();
  await processes.expectRefusal(nodeNames, programs.released);
  await processes.startAll(programs.current);
  await clients.audit();
  if (fixture === undefined) return;
  expect(await processes.ask('register', 'größer 🙂')).toEqual({ owner: 'zoë', sum: 3 });
  expect(await processes.ask('register', 'reminded')).toEqual({ owner: '', sum: 10 });
  expect(await processes.ask('register', 'deleted')).toEqual({ owner: '', sum: 0 });
}

// The clusters run at the same time, because most of their time is spent waiting.
describe.for(['raft', 'postgres'] as const)('on %s', { concurrent: true }, (consensus) => {
  const options = { concurrent: true, timeout: 1_200_000, skip: consensus === 'postgres' && !hasPostgres };

  test('a cluster of the release is deployed, rolled back, deployed and upgraded', options, (context) =>
    deployAndUpgrade(context, consensus),
  );

  test('so is one that 7e99e9b5 has created, and that has never run upgrade', options, (context) =>
    deployAndUpgrade(context, consensus, '7e99e9b5'),
  );
});
