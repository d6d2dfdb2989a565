// Tests the replicated state store across versions. A deployment can be rolled back, including its snapshots, until `upgrade()` is
// called. After that, nodes of the release can no longer join.

import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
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
import { latestRelease, released, releases, runsTonight } from '../programs.mjs';

const folder = mkdtempSync(join(tmpdir(), 'upgrade-'));
afterAll(() => rmSync(folder, { recursive: true }));
const nodes = [0, 1, 2];
const keys = ['one', 'two', 'three'];
const timeoutMs = 30_000;

/** Patches the bundle of a released node, which has a silent logger, so that it appends its errors to the file at `path`. */
function withErrorLog(program: string, path: string): string {
  const write = `process.getBuiltinModule('fs').appendFileSync(${JSON.stringify(path)}, text + ': ' + err?.message + '\\n')`;
  const logger = `logger:{...$2,child(){return this},error({err},text){${write}}}`;
  return program.replace(/(\(\{dir:[\w$]+\}\)\}\),)logger:([\w$]+)/, `$1${logger}`);
}

describe.each(releases().filter(runsTonight))('the replicated states of release %s', (release) => {
  const releasedProgram = join(folder, `${release}.mjs`);
  const hasIndex = !['e5a0424', '7e99e9b5'].includes(release);
  const hasQueue = hasIndex && release !== '7561df54';
  let world: EntityWorld;
  beforeAll(() => {
    // An earlier release runs on only one night, so it always has the full size.
    if (release === latestRelease() && !isFullSizeOn('Tuesday'))
      vi.stubEnv('SNAPSHOT_AFTER_BYTES', String(4 * 2 ** 20));
    return () => vi.unstubAllEnvs();
  });
  beforeAll(async () => {
    writeFileSync(releasedProgram, released(release, 'node.mjs.br'));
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

  const expectReleasedNodeToFail = async (
    node: number,
    reason = /the node has failed: .*version 4 of its shard table, and this node knows 1: renew its program/,
  ): Promise<void> => {
    const [program, log] = [join(folder, 'logging-node.mjs'), join(folder, 'errors.txt')];
    writeFileSync(log, '');
    writeFileSync(program, withErrorLog(readFileSync(releasedProgram, 'utf8'), log));
    // The node fails either during startup or right afterwards.
    const starting = world.start(node, '1.0.0', program).catch(() => {});
    await time.eventually(
      () => readFileSync(log, 'utf8').includes('the node has failed'),
      'the released node has failed',
    );
    await world.kill(node);
    await starting;
    expect(readFileSync(log, 'utf8')).toMatch(reason);
  };

  test('after a rollback, the release reads the log and snapshots that current nodes wrote', async () => {
    await rollingRestart(present);
    if (hasIndex) expect(await ask(0, 'keys', '')).toHaveLength(keys.length);
    else expect(await world.ask(0, 'keys')).toMatchObject({ code: 'ACTOR_CONFIG_INVALID' });
    expect(await ask(0, 'is-queue-enabled', '')).toBe(hasQueue);
    if (hasQueue) await ask(0, 'send', '', 'before-snapshot');
    await put('second');
    await writeUntilSnapshot();
    await ask(0, 'put', 'one', 'third');
    if (hasQueue) await ask(0, 'send', '', 'after-snapshot');
    await rollingRestart(releasedProgram);
    expect(await values(1)).toEqual(['third', 'second', 'second']);
    if (hasQueue) expect(await ask(1, 'queued', '')).toEqual(['before-snapshot', 'after-snapshot']);
  });

  test.runIf(hasIndex && !hasQueue)(
    'upgrade() enables the queue only once no member runs the release',
    async () => {
      const upgradeNode = async (node: number): Promise<void> => {
        await world.stop(node);
        await world.start(node, '1.0.0', present);
        await ask(node, 'get', 'one');
      };
      for (const node of [0, 1]) await upgradeNode(node);
      expect((await world.ask(0, 'upgrade')).value).toMatchObject({ blockedBy: ['node-2'] });
      expect(await world.ask(0, 'send', '', 'early')).toMatchObject({ code: 'ACTOR_PROTOCOL_MISMATCH' });
      await put('mixed');
      expect(await values(2)).toEqual(keys.map(() => 'mixed'));
      await upgradeNode(2);
      expect(await ask(2, 'is-queue-enabled', '')).toBe(false);
      expect((await world.ask(0, 'upgrade')).value).toEqual({ stores: expect.any(Array), unnamed: 0 });
      await ask(0, 'send', '', 'first');
      const reason = /the node has failed: .*version 6 of its shard table, and this node knows 4/;
      await world.stop(2);
      await expectReleasedNodeToFail(2, reason);
      await world.start(2, '1.0.0', present);
      await writeUntilSnapshot();
      await ask(0, 'send', '', 'second');
      await world.stop(2);
      await expectReleasedNodeToFail(2, reason);
      await world.start(2, '1.0.0', present);
      expect(await ask(2, 'queued', '')).toEqual(['first', 'second']);
    },
  );

  // The remaining tests are about the upgrade that adds the index.
  if (hasIndex) return;

  test('upgrade() rejects with ACTOR_PROTOCOL_MISMATCH while a released node is a member', async () => {
    for (const node of [0, 1]) {
      await world.stop(node);
      await world.start(node, '1.0.0', present);
      await ask(node, 'get', 'one');
    }
    expect(await world.ask(0, 'upgrade')).toMatchObject({
      code: 'ACTOR_PROTOCOL_MISMATCH',
      value: ['node-2'],
    });
  });

  test('after the upgrade, each entity is added to the index on its next load', async () => {
    await world.stop(2);
    await world.start(2, '1.0.0', present);
    await ask(2, 'get', 'one');
    // The entity "one" is active and therefore indexed immediately, unless its shard has just moved.
    expect((await world.ask(0, 'upgrade')).value).toMatchObject({ unnamed: expect.toBeOneOf([3, 4]) });
    expect(await ask(1, 'keys', '')).toBeOneOf([[], ['register/one']]);
    await put('fourth');
    expect(await ask(1, 'keys', '')).toEqual(['register/one', 'register/three', 'register/two']);
  });

  test('a new released node fails to join the upgraded cluster and logs the reason', () =>
    expectReleasedNodeToFail(3));

  test('a node that is rolled back after the upgrade fails, and recovers when restarted with the current version', async () => {
    await world.stop(2);
    await expectReleasedNodeToFail(2);
    await world.start(2, '1.0.0', present);
    expect(await values(2)).toEqual(['fourth', 'fourth', 'fourth']);
  });

  test('a rolled-back node also fails on an upgraded snapshot, from which the current version restores the entity ids', async () => {
    await writeUntilSnapshot();
    await world.stop(2);
    await expectReleasedNodeToFail(2);
    await world.start(2, '1.0.0', present);
    expect(await ask(2, 'keys', '')).toEqual(
      ['large', 'one', 'three', 'two'].map((key) => `register/${key}`),
    );
  });
});
