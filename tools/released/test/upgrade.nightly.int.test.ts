// Tests that a deploy over the latest release can be rolled back, including the log and the snapshots of the replicated store.

import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import {
  EntityWorld,
  present,
  slowFailover,
} from '../../../packages/cluster/test/processes/entity-world.int.ts';
import { time } from '../../../packages/cluster/test/processes/process-world.int.ts';
import { isFullSizeOn } from '../../../packages/testkit/test/rotation.mjs';
import { latestRelease, released } from '../programs.mjs';

const folder = mkdtempSync(join(tmpdir(), 'upgrade-'));
afterAll(() => rmSync(folder, { recursive: true }));
const nodes = [0, 1, 2];
const keys = ['one', 'two', 'three'];
const timeoutMs = 30_000;

describe('the replicated states of the latest release', () => {
  const releasedProgram = join(folder, 'node.mjs');
  let world: EntityWorld;
  beforeAll(() => {
    if (!isFullSizeOn('Tuesday')) vi.stubEnv('SNAPSHOT_AFTER_BYTES', String(4 * 2 ** 20));
    return () => vi.unstubAllEnvs();
  });
  beforeAll(async () => {
    writeFileSync(releasedProgram, released(latestRelease(), 'node.mjs.br'));
    world = await EntityWorld.open(slowFailover);
    await Promise.all(nodes.map((node) => world.start(node, '1.0.0', releasedProgram)));
    await put('first');
  });
  afterAll(() => world.close());

  const ask = async (node: number, operation: string, key: string, value?: unknown): Promise<unknown> => {
    for (;;) {
      const answer = await world.ask(node, operation, key, value, timeoutMs);
      if (answer.code === undefined) return answer.value;
      await time.pass(50);
    }
  };
  const put = (value: string): Promise<unknown> => Promise.all(keys.map((key) => ask(0, 'put', key, value)));
  const values = (node: number): Promise<unknown> => Promise.all(keys.map((key) => ask(node, 'get', key)));
  const rollingRestart = async (program: string): Promise<void> => {
    for (const node of nodes) {
      await world.stop(node);
      await world.start(node, '1.0.0', program);
      await ask(node, 'get', 'one');
    }
  };
  const snapshotsOf = (node: number): string =>
    readdirSync(world.dirOf(node), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.snapshot'))
      .join();
  /** Writes until each node has taken a snapshot. */
  const writeUntilSnapshot = async (): Promise<void> => {
    const before = nodes.map(snapshotsOf);
    while (nodes.some((node) => snapshotsOf(node) === before[node]))
      await ask(0, 'put', 'large', 'x'.repeat(900_000));
  };

  test('after a rollback, the release reads the log and snapshots that current nodes wrote', async () => {
    await rollingRestart(present);
    expect(await ask(0, 'keys', '')).toHaveLength(keys.length);
    await ask(0, 'send', '', 'before-snapshot');
    await put('second');
    await writeUntilSnapshot();
    await ask(0, 'put', 'one', 'third');
    await ask(0, 'send', '', 'after-snapshot');
    await rollingRestart(releasedProgram);
    expect(await values(1)).toEqual(['third', 'second', 'second']);
    expect(await ask(1, 'queued', '')).toEqual(['before-snapshot', 'after-snapshot']);
  });
});
