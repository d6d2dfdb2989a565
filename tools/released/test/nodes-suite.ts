// Tests that nodes of a release and current nodes run in one cluster and can open each other's data directories.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkLinearizability, kvRegister } from '@actor/core/testkit';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  EntityWorld,
  present,
  withoutFailover,
} from '../../../packages/cluster/test/processes/entity-world.int.ts';
import { time } from '../../../packages/cluster/test/processes/process-world.int.ts';
import { released } from '../programs.mjs';

const keys = Array.from({ length: 10 }, (_, number) => `register-${number}`);

/** The nodes that are restarted. Nodes 0, 2 and 4 start on the release, and nodes 1 and 3 on the current version. */
type Restarts = Readonly<Record<'upgraded' | 'rolledBack', readonly number[]>>;

export function testNodes(release: string, { upgraded, rolledBack }: Restarts): void {
  const folder = mkdtempSync(join(tmpdir(), 'released-'));
  afterAll(() => rmSync(folder, { recursive: true }));
  const releasedProgram = join(folder, `${release}.mjs`);
  let world: EntityWorld;
  beforeAll(async () => {
    writeFileSync(releasedProgram, released(release, 'node.mjs.br'));
    world = await EntityWorld.open(withoutFailover);
    await world.begin([releasedProgram, present, releasedProgram, present, releasedProgram]);
  });
  afterAll(() => world.close());

  const rollingRestart = async (
    program: string,
    appVersion: string,
    nodes: readonly number[],
  ): Promise<void> => {
    let isDone = false;
    const clients = Array.from({ length: 5 }, (_, client) => world.client(client, () => isDone));
    for (const node of nodes) {
      await world.stop(node);
      await world.start(node, appVersion, program);
    }
    isDone = true;
    await Promise.all(clients);
    for (const [number, key] of keys.entries())
      expect(await world.ask(number % 5, 'get', key)).toMatchObject({ value: number });
    expect(checkLinearizability(world.history.operations, kvRegister)).toEqual({ verdict: 'linearizable' });
    expect(world.doubles).toEqual([]);
  };

  test('released and current nodes see each other and follow the same leader', async () => {
    const views = new Set<string>();
    const doViewsMatch = async (): Promise<boolean> => {
      const answers = await Promise.all(world.nodes.map((node) => world.ask(node, 'view')));
      views.clear();
      for (const { value } of answers) views.add(JSON.stringify(value));
      // The views also match during an election, so require a leader.
      return views.size === 1 && [...views].every((view) => view.includes('"leader"'));
    };
    while (!(await doViewsMatch())) await time.pass(50);
    expect(JSON.parse([...views][0] ?? '')).toEqual({
      leader: expect.stringMatching(/^node-\d$/) as string,
      members: world.nodes.map((node) => `node-${node}`),
    });
  });

  test('released and current nodes can tell and ask each other’s entities', async () => {
    for (const [number, key] of keys.entries()) {
      const [from, to] = [number % 5, (number + 1) % 5];
      expect(await world.ask(from, 'put', key, 'kept')).toMatchObject({ value: true });
      expect(await world.ask(to, 'get', key)).toMatchObject({ value: 'kept' });
      expect(await world.ask(from, 'set', key, 'told')).toMatchObject({ value: 'accepted' });
      expect(await world.ask(from, 'get', key)).toMatchObject({ value: 'told' });
      expect(await world.ask(to, 'cas', key, { expected: 'told', next: number })).toMatchObject({
        value: true,
      });
    }
  });

  test('entities keep their state during a rolling upgrade under load', () =>
    rollingRestart(present, '2.0.0', upgraded));

  test('after a rolling rollback, released nodes read the data that current nodes stored', () =>
    rollingRestart(releasedProgram, '1.0.0', rolledBack));
}
