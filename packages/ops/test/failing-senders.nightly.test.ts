// Tests `status` and `outbox retry --all` on simulated time, while a handler fails for many senders.

import { ClusterManager } from '@actor/cluster';
import { ask, durable, memoryStateStore, protocol, refuse, reliable, silentLogger, tell } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { workflow, workflows } from '@actor/workflow';
import { expect, onTestFinished, test, vi } from 'vitest';
import { z } from 'zod';
import type { AdminClient } from '../src/cli/admin-client.ts';
import { run } from '../src/cli/run.ts';
import { CliError } from '../src/cli/shell.ts';
import { findProblems } from '../src/page/report.ts';

const Device = protocol('device', { report: ask<{ to: string; count: number }>() });
const Tenant = protocol('tenant', { reading: tell<void>() });

async function startFleet() {
  const simulation = new Simulation({ seed: 1 });
  const script = { isBroken: true, failed: 0, counted: 0, listError: undefined as Error | undefined };
  const cluster = new ClusterManager({
    clusterName: 'fleet',
    nodeName: 'a',
    runtime: simulation.runtime('a'),
    transport: memory({ fabric: memoryFabric() }),
    logger: silentLogger,
  });
  const device = durable(Device, {
    state: () => ({}),
    on: {
      report(ctx, { to, count }) {
        for (let sent = 0; sent < count; sent += 1) ctx.outbox(Tenant, to).tell.reading();
      },
    },
  });
  const tenant = durable(Tenant, {
    state: () => ({}),
    on: {
      reading() {
        script[script.isBroken ? 'failed' : 'counted'] += 1;
        if (script.isBroken) throw new TypeError('unknown model');
      },
    },
  });
  const options = { store: memoryStateStore(), stateLoss: 'accepted' } as const;
  const devices = cluster.entities(device, options);
  cluster.entities(tenant, options);
  await simulation.settle(cluster.start());
  const report = (id: number, to = 'eu/acme', count = 1) =>
    simulation.settle(devices.get(`${id}`).ask.report({ to, count }));
  const askConsole: AdminClient['askConsole'] = (name, question) =>
    name === 'postponedMessages' && script.listError !== undefined
      ? Promise.reject(script.listError)
      : cluster.askConsole(name, question);
  const retryAll = async (...flags: string[]) => {
    const captured = { out: '', stderr: '' };
    const code = await simulation.settle(
      run(
        ['outbox', 'retry', 'device', '--all', ...flags],
        {
          env: {},
          signal: new AbortController().signal,
          screen: undefined,
          print: (text) => void (captured.out += text),
          printError: (text) => void (captured.stderr += text),
        },
        { connect: () => ({ askConsole }) as AdminClient },
      ),
    );
    return { code, ...captured };
  };
  const findings = async () => findProblems(await simulation.settle(cluster.inspectAll()));
  return { simulation, cluster, options, script, report, retryAll, findings };
}

test('retry --all attempts the waiting messages of 1,000 senders once each, and ends although they fail again', async () => {
  const { simulation, script, report, retryAll } = await startFleet();
  for (let id = 0; id < 1_000; id += 1) await report(id);
  // After the sixth attempt, at 155 s, the next one is 160 s away.
  await simulation.advance(170_000);
  expect(script.failed).toBe(6_000);
  expect(await retryAll('--yes')).toMatchObject({ code: 0, out: '1,000 retried.\n' });
  await simulation.advance(65_000);
  expect(script.failed).toBe(7_000);
  script.isBroken = false;
  await retryAll('--yes');
  await simulation.advance(65_000);
  expect(script.counted).toBe(1_000);
});

test('retry --all finds waiting messages of many receivers and behind a backlog, and obeys its options', async () => {
  const { simulation, script, report, retryAll } = await startFleet();
  for (let batch = 0; batch < 11; batch += 1) await report(0, 'eu/acme', 100);
  await report(1);
  for (let id = 0; id < 210; id += 1) await report(2, `${id}`);
  await simulation.advance(1_000);
  expect((await retryAll('--dry-run', '--message=reading', '--receiver-type=tenant')).out).toContain(
    'and 212 waiting messages',
  );
  expect(await retryAll()).toMatchObject({ code: 2, stderr: expect.stringContaining('add --yes') });
  for (const filter of ['--message=other', '--receiver-type=ten'])
    expect((await retryAll('--yes', filter)).out).toBe('0 retried.\n');
  expect((await retryAll('--yes', '--since=1h')).stderr).toContain('match only dead letters');
  script.listError = new CliError('no response', 3);
  expect(await retryAll('--yes')).toMatchObject({ code: 1, stderr: expect.stringContaining('no response') });
  expect(script.failed).toBe(212);
});

test('a script that repeats retry --all makes a waiting message a dead letter neither sooner nor later', async () => {
  const { simulation, cluster, script, report, retryAll } = await startFleet();
  const readDeadLetters = async () =>
    (await simulation.settle(cluster.askConsole('deadLetters', { store: 'device' }))).messages;
  await report(0);
  // The tenth attempt is due after 42.6 minutes.
  for (let minute = 1; minute <= 42; minute += 1) {
    await simulation.advance(60_000);
    expect({ minute, letters: await readDeadLetters() }).toEqual({ minute, letters: [] });
    await retryAll('--yes');
  }
  await simulation.advance(60_000);
  expect(await readDeadLetters()).toHaveLength(1);
  expect(script.failed).toBe(10 + 42);
});

test("callers' invalid payloads, reused keys and refused requests are not a failing handler", async () => {
  const { simulation, cluster, options, findings } = await startFleet();
  const Meter = protocol('meter', {
    set: ask<number, void, { tooHigh: { max: number } }>(z.number().min(0)),
  });
  const meter = durable(Meter, {
    state: () => ({ limit: 0 }),
    on: {
      set(ctx, limit) {
        if (limit > 9) throw refuse(Meter, 'tooHigh', { max: 9 });
        ctx.state.limit = limit;
      },
    },
  });
  const Repair = protocol('repair', { run: ask<number, void>(z.number().min(0)) });
  const ref = cluster.entities(meter, options).get('a');
  const repairs = workflows(
    cluster,
    workflow(Repair, async () => {}),
    options,
  );
  await simulation.settle(Promise.all([reliable(ref).ask.set(1, { key: 'k' }), repairs.get('a').run(1)]));
  for (let round = 0; round < 4; round += 1) {
    for (const call of [
      () => ref.ask.set(-1),
      () => ref.ask.set(10),
      () => reliable(ref).ask.set(10),
      () => reliable(ref).ask.set(2, { key: 'k' }),
      () => repairs.get('a').start(2),
      () => repairs.get('b').start(-1),
      () => repairs.get('c').result(),
    ])
      await expect(simulation.settle<unknown>(call())).rejects.toBeInstanceOf(Error);
    await simulation.advance(3_000);
  }
  expect((await findings()).filter(({ key }) => key.startsWith('handler:'))).toEqual([]);
});

test('a slow command reports its progress on standard error', async () => {
  const { simulation, report, retryAll } = await startFleet();
  for (const id of [0, 1]) await report(id);
  await simulation.advance(1_000);
  let nowMs = 0;
  const now = vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 2_000));
  onTestFinished(() => now.mockRestore());
  expect(await retryAll('--yes')).toMatchObject({
    out: '2 retried.\n',
    stderr: expect.stringMatching(/Read 0 waiting messages…\n1 of 2…\n2 of 2…/),
  });
});

test('one snapshot names a handler that keeps failing, until it has recovered', async () => {
  const { simulation, script, report, findings } = await startFleet();
  const ofHandler = async () => (await findings()).filter(({ key }) => key.startsWith('handler:'));
  for (let id = 0; id < 10; id += 1) await report(id);
  await simulation.advance(1_000);
  expect(await ofHandler()).toEqual([]);
  await simulation.advance(44_000);
  expect(await ofHandler()).toMatchObject([
    {
      level: 'warning',
      text: expect.stringContaining('The handler "reading" of tenant has failed 40 of 40 times'),
      advice: expect.stringContaining('tenant/eu/acme threw TypeError'),
    },
  ]);
  script.isBroken = false;
  await simulation.advance(60_000);
  expect(await ofHandler()).toMatchObject([{ level: 'note' }]);
  await simulation.advance(240_000);
  expect(await ofHandler()).toEqual([]);
});

test('an old backlog names the handler, although its retries are far apart', async () => {
  const { simulation, report, findings } = await startFleet();
  await report(0);
  await simulation.advance(1_000_000);
  expect((await findings()).map(({ advice }) => advice)).toContainEqual(
    expect.stringContaining('threw TypeError in "reading"'),
  );
});
