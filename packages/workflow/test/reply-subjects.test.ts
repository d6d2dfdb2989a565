// A run's stored reply goes only to the user who asked.

import { ask, protocol } from '@actor/core';
import { testCluster } from '@actor/testkit';
import { defineApp } from '@actor/cluster';
import { expect, test } from 'vitest';
import { workflow, workflows } from '../src/index.ts';

const Desk = protocol('desk', { run: ask(), draw: ask<void, string>() });
const desk = workflow(Desk, async (run) => {
  for (const number of [1, 2]) {
    const { sentBy, reply } = await run.until('draw');
    reply(`ticket ${number} for ${sentBy}`);
  }
  await run.sleep('stay open', 3_600_000);
});
const host = defineApp((cluster) => workflows(cluster, desk));

test("an ask with another user's key is rejected, and doesn't reach the run", async () => {
  await testCluster({ host }, async ({ app: desks }) => {
    const run = desks.get('1');
    await run.start();
    const draw = (subject: string | undefined, key: string) => run.ask.draw(undefined, { subject, key });
    expect(await draw('ada', '1')).toBe('ticket 1 for ada');
    for (const other of ['bob', undefined])
      await expect(draw(other, '1')).rejects.toMatchObject({ code: 'ACTOR_KEY_REUSED' });
    expect([await draw('ada', '1'), await draw('bob', '2')]).toEqual([
      'ticket 1 for ada',
      'ticket 2 for bob',
    ]);
  });
});
