// 4187d223 stores many runs and keys in PostgreSQL. Today's code then takes over under load, with a crash before
// `upgrade` and one after it. `STORED=1000000` sets the number of runs, and of keys. A million need about 10 GB of disk.

import { expect, onTestFinished, test } from 'vitest';
import { hasPostgres, PostgresServer } from '../../../../packages/postgres/test/server.int.ts';
import { freePorts } from '../../../testing/free-port.mjs';
import { nodeNames, Processes } from '../deploy/processes.int.ts';
import { preparePrograms } from '../deploy/programs.int.ts';
import { multiply } from './migration/copies.ts';
import { Load } from './migration/load.ts';
import { dayMs, storeOriginals } from './migration/stored.ts';

const count = Number(process.env['STORED'] ?? 20_000);
const programs = preparePrograms(new URL('migration/node.ts', import.meta.url));

test.skipIf(!hasPostgres)(
  `${count} runs and keys of the release stay exact through a deploy, an upgrade and crashes, and no call fails`,
  { timeout: 1_200_000 },
  async () => {
    const server = new PostgresServer();
    onTestFinished(() => server.remove());
    await server.start('shared_buffers=1GB', 'max_wal_size=4GB', 'full_page_writes=off');
    const ports = await freePorts(nodeNames.length);
    const config = { consensus: 'postgres', location: server.connectionString, ports } as const;
    const startMs = Date.now();
    const report = (phase: string) =>
      console.log(`${Math.round((Date.now() - startMs) / 1_000)} s: ${phase}`);

    const writer = new Processes({ ...config, clockOffsetMs: -dayMs });
    onTestFinished(() => writer.killAll());
    await writer.start('a', programs.released);
    const stored = await storeOriginals((name, input) => writer.ask(name, input), count);
    await writer.stop('a');
    report('the originals are stored');
    const { accounts, done, waiting, listed, waves } = stored;
    await multiply(server.connectionString, [accounts, done, waiting, listed, ...waves]);
    report('the copies are stored');

    // However long the copying took, the first wave expires shortly after the start.
    const clockOffsetMs = (waves[0]?.dueMs ?? NaN) - 20_000 - Date.now();
    const processes = new Processes({ ...config, clockOffsetMs });
    onTestFinished(() => processes.killAll());
    await processes.startAll(programs.released);
    const load = new Load(
      (name, input) => processes.askThroughCrash(name, input),
      stored,
      () => Date.now() + clockOffsetMs,
    );
    onTestFinished(() => load.stop());
    async function expectProgress(phase: string): Promise<void> {
      await load.expectProgress(phase);
      report(`${phase} (${load.summary})`);
    }

    await expectProgress('on the release');
    for (const name of nodeNames) {
      await (name === 'b' ? processes.kill(name) : processes.stop(name));
      await processes.start(name, programs.current);
      await expectProgress(`after node ${name} got the current code`);
    }
    expect(await processes.ask('upgrade')).toEqual({ version: 9 });
    await expectProgress('after the upgrade');
    await processes.kill('a');
    await processes.start('a', programs.current);
    await expectProgress('after a crash');
    await load.expectExpiry();
    await expectProgress('after old runs have expired');
    await load.stop();
    await load.audit();
  },
);
