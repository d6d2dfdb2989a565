import { actor, protocol, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { World } from '../world.ts';

const named = (name: string) => actor(protocol(name, { ping: tell() }), { on: { ping() {} } });

test('a workflow that is registered without hooks, as earlier releases do, is rejected', () => {
  const cluster = new World().make('a');
  cluster.entities(named('order'));
  expect(() => cluster.entities(named('workflow-pages-order'), { shards: 4 })).toThrow(
    /Upgrade @actor\/workflow/,
  );
  cluster.entities(named('refund'), { hooks: {} });
  expect(() => cluster.entities(named('workflow-pages-refund'), { shards: 4 })).not.toThrow();
});
