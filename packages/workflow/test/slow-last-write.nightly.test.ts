// The write that ends a job carries a deletion time from before the outage that delays it.

import { ask, protocol } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { World } from './world.ts';

const Mail = protocol('job', { run: ask<string, string>() });

describe.each([false, true].flatMap((batched) => [0, 180_000].map((keepMs) => ({ batched, keepMs }))))(
  'batched: $batched, keepMs: $keepMs',
  ({ batched, keepMs }) => {
    /** Enqueues a job whose end is rejected by the store for five minutes. */
    async function endDuringOutage() {
      const [world, ran] = [new World(), [] as string[]];
      const send = (to: string) => (ran.push(to), world.sleep(2_000).then(() => 'sent'));
      const mail = workflow(Mail, (run, to) => run.step('send', () => send(to)), { batched });
      const jobs = await world.node('a', mail, { keepMs });
      const id = await world.settle(jobs.enqueue('ann'));
      await world.pass(1_000);
      world.isStoreFull = true;
      await world.pass(300_000);
      world.isStoreFull = false;
      return { world, ran, id, mail, job: jobs.get(id) };
    }

    test('a job is remembered for a minute after its end is stored, and is then deleted', async () => {
      const { world, ran, id, job } = await endDuringOutage();
      await world.pass(55_000);
      expect(await world.settle(job.start('ann'))).toMatchObject({ started: false, result: 'sent' });
      for (let round = 0; round < 4; round += 1) await world.jump(300_000);
      expect(ran).toEqual(['ann']);
      for (const one of [id, id.replace(/\/0$/, '')]) expect(await world.stored(one)).toBe('');
    });

    test('a job is remembered if its node crashes right after it has stored the end', async () => {
      const { world, ran, id, mail } = await endDuringOutage();
      world.onChange = () => void (world.isStoreFull = true);
      await world.pass(6_000);
      world.onChange = undefined;
      const jobs = await world.deploy(mail, { keepMs });
      world.isStoreFull = false;
      await world.pass(55_000);
      expect(await world.settle(jobs.get(id).start('ann'))).toMatchObject({ started: false });
      expect(ran).toEqual(['ann']);
    });

    test('a job is remembered if the store fails again right after it has stored the end', async () => {
      const { world, ran, job } = await endDuringOutage();
      const count = world.writes.length;
      world.onChange = () => void (world.isStoreFull = true);
      await world.until(() => world.writes.length > count);
      world.onChange = undefined;
      await world.pass(100_000);
      world.isStoreFull = false;
      await world.pass(10_000);
      expect(await world.settle(job.start('ann'))).toMatchObject({ started: false });
      expect(ran).toEqual(['ann']);
    });
  },
);
