// Totals: a tenant counts the meters that it has, and each reading once. The meters of Ada and Eve keep moving.
import assert from 'node:assert/strict';
import { type ActorRef, ask, durable, live, protocol, reliable, view } from '@actor/core';
import { manyEntities, total } from '@actor/patterns';
import { assertTexts, timesStored, timesStoredElsewhere } from '../model.ts';
import type { Call, Row } from '../row.ts';

type Reading = { tenant: string; text: string };

const Charger = protocol('charger', { record: ask<Reading>(), readings: view<void, readonly Reading[]>() });
const charger = durable(Charger, {
  state: () => ({ readings: [] as Reading[] }),
  views: { readings: ({ state }) => state.readings },
  on: { record: ({ state }, reading) => void state.readings.push(reading) },
});
const usage = total('usage', charger, {
  by: ({ readings }) => readings.at(-1)?.tenant,
  cumulative: { readings: ({ readings }) => readings.length },
  resetOn: 'zero',
});

const tenantsOf = (user: string): string[] => Array.from({ length: 6 }, (_, at) => `${user}-${at}`);
const tenantOf = ({ user, number }: Call): string => `${user}-${user === 'bob' ? 0 : (number >> 1) % 6}`;
const record = (meter: ActorRef<typeof Charger>, call: Call) =>
  reliable(meter).ask.record({ tenant: tenantOf(call), text: call.text }, { key: call.id });

export const totals: Row = {
  feature: 'totals',
  restoreRefusal: /a sum never rewinds/,
  create: ({ operation }) => ({
    entityOf: ({ user }) => (user === 'bob' ? { type: 'usage', id: 'bob-0' } : { type: 'charger', id: user }),
    hostEarlier(cluster) {
      const chargers = manyEntities(cluster, charger, {});
      return { call: (call) => record(chargers.get(call.user), call) };
    },
    host(cluster) {
      const chargers = manyEntities(cluster, charger, { totals: { usage } });
      const groups = chargers.totals.usage;
      return {
        call: (call) => record(chargers.get(call.user), call),
        async remove({ user }) {
          if (user !== 'bob') return chargers.delete(user);
          await groups.delete('bob-0');
          // A meter that stays in a deleted group counts again from its next report.
          await reliable(chargers.get(user).as(chargers.protocol)).ask.recount();
        },
        async erase(user) {
          await chargers.delete(user);
          for (const tenant of tenantsOf(user)) await groups.delete(tenant);
        },
        async check(user, calls) {
          // This report only saves the wait for the next.
          await chargers.get(user).as(chargers.protocol).ask.recount();
          const stored = await live(chargers.get(user)).readings().get();
          assertTexts(
            'the meter',
            stored.map(({ text }) => text),
            calls,
            user === 'bob' ? timesStoredElsewhere : timesStored,
          );
          let sum = 0;
          for (const tenant of tenantsOf(user)) {
            const { count, readings } = await live(groups.get(tenant)).totals().get();
            assert.equal(count, Number(stored.at(-1)?.tenant === tenant), `${tenant} counts ${count} meters`);
            sum += readings;
            // Code without the total doesn't record when a meter has moved.
            if (operation === 'rollback') continue;
            const inMeter = stored.filter((one) => one.tenant === tenant).length;
            const sent = calls.filter((call) => tenantOf(call) === tenant).length;
            // A tenant keeps the readings of a deleted or restored meter, and a deleted tenant has only later ones.
            const later = calls.filter(
              (call) => tenantOf(call) === tenant && call.reset === undefined,
            ).length;
            const [min, max] =
              operation === 'removal'
                ? [user === 'bob' ? later : sent, sent]
                : operation === 'restore' && user !== 'bob'
                  ? [0, sent]
                  : [inMeter, inMeter];
            assert(
              readings >= min && readings <= max,
              `${tenant} has ${readings} readings, not ${min} to ${max}`,
            );
          }
          if (operation !== 'rollback' && operation !== 'restore') return;
          // A restored meter counts only what exceeds the readings that it had before.
          const max = Math.max(stored.length, calls.filter(({ reset }) => reset?.by === 'restore').length);
          assert(
            sum >= stored.length && sum <= max,
            `the tenants of ${user} have ${sum} of ${stored.length} readings`,
          );
        },
      };
    },
  }),
};
