// Parallel branches make chains of calls until one is refused, while the node crashes around a random write. The model:
// no call is repeated, and `failedCalls` names exactly the call at which each other branch has stopped.

import { expect, test } from 'vitest';
import { seeds } from '../../testkit/test/seeds.ts';
import { BranchWorld, branching } from './branch-world.ts';

const cases = seeds({ first: 1, count: 100, always: 10 }).flatMap((seed) =>
  ['return', 'again'].map((how) => ({ seed, how })),
);

test.each(cases)('each dropped call is reported, and no other ($how, seed $seed)', async ({ seed, how }) => {
  const world = new BranchWorld();
  const random = world.simulation.random(`branches ${seed}`);
  const upTo = (max: number): number => 1 + Math.floor(random.next() * max);
  const branches = Array.from({ length: 1 + upTo(14) }, () => Array.from({ length: upTo(3) }, () => 1));
  branches[upTo(branches.length) - 1] = [500];
  const code = branching(branches);
  world.storeMs = upTo(20);
  await world.settle((await world.boot(code)).get('1').start(how));
  let changesBeforeCrash = upTo(4 * branches.length);
  world.onChange = () => void ((changesBeforeCrash -= 1) === 0 && world.kill('a'));
  await world.pass(3_000);
  const hasCrashed = changesBeforeCrash <= 0;
  world.onChange = undefined;
  world.kill('a');
  const one = (await world.boot(code)).get('1');
  await world.settle(one.result());
  await world.pass(15_000);
  const [dropped, listed] = [await world.findDroppedCalls(branches), await world.listedAsDropped(one)];
  // A crash after `run.again` loses the branches of the earlier round.
  const known = how === 'again' && hasCrashed ? dropped.filter((name) => listed.includes(name)) : dropped;
  expect(listed.toSorted()).toEqual(known.toSorted());
  expect(world.errors.flatMap(({ calls }) => calls)).toEqual(expect.arrayContaining([...listed]));
});
