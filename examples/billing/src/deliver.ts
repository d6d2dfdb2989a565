// Delivers signed webhooks: in order and at a limited rate for each endpoint, and fairly among the tenants.

import { fairQueue, oneAtATime } from '@actor/patterns';
import { FinalError, type RunStepContext, workflow } from '@actor/workflow';
import { Webhook } from 'standardwebhooks';
import { Deliver, Tenant } from './protocols.ts';
import type { Services } from './services.ts';

export const Deliveries = oneAtATime('deliveries', {
  workflow: Deliver,
  by: ({ tenant, endpoint }) => `${tenant}/${endpoint}`,
});
export const Senders = fairQueue('senders', { workflows: [Deliver], atOnce: 100, perTenant: 10 });

export const deliver = workflow(Deliver, async (run, { tenant, endpoint, message }, { post }: Services) => {
  async function send({ entities, now, signal }: RunStepContext) {
    const target = await entities(Tenant).get(tenant).read.endpoint(endpoint);
    if (target === undefined) return; // the endpoint was removed
    const [id, at, body] = [`msg_${tenant}_${message.sequence}`, new Date(now()), message.body];
    const headers = {
      'content-type': 'application/json',
      'webhook-id': id,
      'webhook-timestamp': `${Math.floor(at.getTime() / 1_000)}`,
      'webhook-signature': new Webhook(target.secret).sign(id, at, body),
    };
    const status = await post(target.url, { headers, body, signal });
    if (status === 410) throw new FinalError('The endpoint is gone.');
    if (status >= 300) throw new Error(`The endpoint replied with status ${status}.`);
  }
  try {
    await Senders.hold(run, 'slot', tenant, () =>
      run.step('post', send, {
        limit: { name: `endpoint ${tenant}/${endpoint}`, perSecond: 20 },
        retry: { withinMs: 3 * 86_400_000, maxMs: 3_600_000, exhausted: 'throw' },
        timeoutMs: 15_000,
      }),
    );
  } catch {
    await run.entities(Tenant).get(tenant).ask.removeEndpoint(endpoint);
  }
});
