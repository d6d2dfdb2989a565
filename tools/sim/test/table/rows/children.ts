// Child runs: each runs once, its parent gets its result, and neither waits for the other for good.
import { ask, protocol } from '@actor/core';
import { workflow, workflows } from '@actor/workflow';
import { Provider } from '../provider.ts';
import type { Row } from '../row.ts';
import { assertRunsEnded, eraseRuns, removeRun } from '../runs.ts';

const Parcel = protocol('parcel', { run: ask<string, string>() });
const parcel = workflow(Parcel, async (run, text, carrier: Provider) => {
  await run.sleep('packing', 4_000);
  await run.step('ship', ({ key }) => carrier.request(key, text));
  return text;
});

const shipment = workflow(
  protocol('shipment', { run: ask<string>() }),
  async (run, text, mailer: Provider) => {
    const result = await run.child('parcel', Parcel, text, { id: run.id });
    await run.step('notify', ({ key }) => mailer.request(key, result));
  },
);

export const children: Row = {
  feature: 'children',
  restoreRefusal: /have advanced since the export/,
  create(world) {
    const [carrier, mailer] = [new Provider(world), new Provider(world)];
    return {
      entityOf: ({ user, id }) => ({ type: user === 'ada' ? 'shipment' : 'parcel', id }),
      hostEarlier(cluster) {
        workflows(cluster, shipment, { args: () => mailer });
        return {};
      },
      host(cluster) {
        const parcels = workflows(cluster, parcel, { args: () => carrier });
        const shipments = workflows(cluster, shipment, { args: () => mailer });
        return {
          call: ({ user, id, text }) => shipments.get(id).start(text, { subject: user }),
          async remove(call) {
            if (call.user === 'bob') await parcels.get(call.id).cancel();
            await removeRun(shipments, call);
          },
          erase: (user) => eraseRuns(user, shipments, parcels),
          async check(user, calls) {
            await assertRunsEnded(user, shipments, parcels);
            carrier.check(calls);
            mailer.check(calls);
          },
        };
      },
    };
  },
};
