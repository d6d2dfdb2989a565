// The billing of a gym: members with monthly fees and invoices, orders, bonuses, a weekly report, a mail queue and a total.

import { defineApp } from '@actor/cluster';
import { ask, collection, durable, message, protocol, tell } from '@actor/core';
import { manyEntities, oneAtATime, total } from '@actor/patterns';
import type { TestCluster } from '@actor/testkit';
import { workflow, workflows } from '@actor/workflow';

export type Mistake =
  | 'an ask is renamed, and open runs call it'
  | "a schedule's input lacks a new field"
  | 'queued inputs lack a new field'
  | 'a queue is renamed'
  | "a total's value becomes a fraction"
  | "a reminder's payload changes"
  | 'a migration resets every balance'
  | 'an expiry is given in seconds'
  | 'an enum value is renamed'
  | 'a nullable field changes from string to number'
  | "an undo reads a new shape of its step's result"
  | 'a collection is renamed';

const dayMs = 86_400_000;

/** Returns the schema of an object that must have these fields. */
const having = (...names: readonly string[]) => ({
  '~standard': {
    version: 1 as const,
    vendor: 'test',
    validate(value: unknown) {
      const missing = names.filter((name) => !(name in Object(value)));
      return missing.length === 0 ? { value } : { issues: [{ message: `lacks ${missing.join()}` }] };
    },
  },
});

function defineMember(mistake: Mistake | undefined) {
  const Invoices = collection<{ cents: number }>(
    mistake === 'a collection is renamed' ? 'bills' : 'invoices',
  );
  const addPoints = mistake === 'an ask is renamed, and open runs call it' ? 'grantPoints' : 'addPoints';
  const Member = protocol('member', {
    ...{ join: ask<string>(), fee: tell<number>() },
    ...({ [addPoints]: ask<number>() } as object),
  });
  const defaults = { plan: 'none', cents: 0, points: 0, paidUntil: null as string | null };
  const initial = () => ({ club: '', ...defaults });
  const member = durable(Member, {
    state: initial,
    ...(mistake === 'a migration resets every balance' && {
      migrate: {
        1: {
          state: (old: ReturnType<typeof initial>) => ({ ...old, ...defaults, paidUntil: old.paidUntil }),
        },
      },
    }),
    on: {
      join(ctx, club) {
        const paidUntil = new Date(ctx.now() + 10 * dayMs).toISOString();
        Object.assign(ctx.state, { club, plan: 'gold', cents: 10_000, points: 7, paidUntil });
        ctx.collection(Invoices).append({ cents: 1_000 });
        ctx.remind('fee', { afterMs: 10 * dayMs }, message('fee', 3_000));
      },
      fee(ctx, payload) {
        const { state } = ctx;
        if (mistake === 'an enum value is renamed' && state.plan !== 'premium') return;
        const cents = mistake === "a reminder's payload changes" ? Object(payload).cents : payload;
        state.cents -= cents;
        state.paidUntil =
          mistake === 'a nullable field changes from string to number'
            ? state.paidUntil! + 30 * dayMs
            : new Date(Date.parse(state.paidUntil!) + 30 * dayMs).toISOString();
        ctx.collection(Invoices).append({ cents });
        ctx.deleteAfter(mistake === 'an expiry is given in seconds' ? 365 * 86_400 : 365 * dayMs);
        ctx.remind('fee', { afterMs: 30 * dayMs }, message('fee', payload));
      },
      ...{
        [addPoints]: ({ state }: { state: { points: number } }, more: number) => void (state.points += more),
      },
    },
  });
  return { member, Invoices };
}

const defineOrder = (isChanged: boolean) =>
  workflow(protocol('order', { run: ask(), collected: tell() }), async (run) => {
    await run.step('charge', (): unknown => (isChanged ? { payment: { id: 'p1' } } : 'p1'), {
      undo: (paid) => (isChanged ? Object(paid).payment.id : paid),
    });
    await run.until('collected', { timeoutMs: 60 * dayMs });
  });

const bonus = workflow(protocol('bonus', { run: ask<string>() }), async (run, id) => {
  await run.sleep('wait', 7 * dayMs);
  await run
    .entities(protocol('member', { addPoints: ask<number>() }))
    .get(id)
    .ask.addPoints(5);
});

export function gym(mistake?: Mistake) {
  const { member, Invoices } = defineMember(mistake);
  const reportFields = mistake === "a schedule's input lacks a new field" ? ['club', 'format'] : ['club'];
  const report = workflow(protocol('report', { run: ask(having(...reportFields)) }), (run) =>
    run.step('send', () => {}),
  );
  const mailFields = mistake === 'queued inputs lack a new field' ? ['to', 'subject'] : ['to'];
  const Mail = protocol('mail', { run: ask(having(...mailFields)) });
  const queueName = mistake === 'a queue is renamed' ? 'mail-queue' : 'outgoing';
  const Outgoing = oneAtATime(queueName, { workflow: Mail, by: () => 'smtp' });
  const isFraction = mistake === "a total's value becomes a fraction";
  const clubs = total('clubs', member, {
    by: ({ club }) => club,
    current: { points: ({ cents, points }) => (isFraction ? cents / 900 : points) },
  });
  const host = defineApp((cluster) => ({
    members: manyEntities(cluster, member, { totals: { clubs } }),
    orders: workflows(cluster, defineOrder(mistake === "an undo reads a new shape of its step's result")),
    bonuses: workflows(cluster, bonus),
    reports: workflows(cluster, report),
    mails: workflows(
      cluster,
      workflow(Mail, (run) => run.sleep('pace', 3_600_000)),
    ),
    outgoing: Outgoing.host(cluster),
  }));
  return { host, collections: [Invoices] };
}

export async function fillGym({
  app,
}: TestCluster<ReturnType<ReturnType<typeof gym>['host']>>): Promise<void> {
  for (let at = 0; at < 6; at += 1) {
    await app.members.get(`m${at}`).ask.join(at % 2 === 0 ? 'south' : 'north');
    await app.orders.get(`o${at}`).start();
    if (at < 2) await app.bonuses.get(`b${at}`).start(`m${at}`);
    if (at < 4) await app.outgoing.add({ to: `m${at}` });
  }
  await app.reports.get('weekly').every({ cron: '0 9 * * MON' }, { club: 'north' });
}
