// Queues a tenant's messages for one endpoint again, a page at a time.

import { workflow } from '@actor/workflow';
import { Deliveries } from './deliver.ts';
import { Replay } from './protocols.ts';
import type { Services } from './services.ts';

export const replay = workflow(Replay, async (run, { tenant, endpoint, after }, { messages }: Services) => {
  const page = await run.step('read', () => messages(tenant, after));
  for (const message of page) await Deliveries.add(run, { tenant, endpoint, message });
  const last = page.at(-1);
  if (last !== undefined) await run.again({ tenant, endpoint, after: last.sequence });
});
