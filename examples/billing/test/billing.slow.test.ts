// Tests the application in simulated time. The fake database executes no SQL, which the `.int` tests do.

import { reliable } from '@actor/core';
import { fakePostgres, sleepOn, type TestCluster, testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { type App, app } from '../src/app.ts';
import type { StripeEvent } from '../src/protocols.ts';
import type { Services } from '../src/services.ts';

const day = 86_400_000;
const secret = `whsec_${'a'.repeat(32)}`;

type Post = { endpoint: string; type: string; sequence: number; atMs: number; signedMs: number };

function createBilling(t: TestCluster<App>, fakes: Fakes) {
  const subscription = (id: string) => reliable(t.app.subscriptions.get(id)).ask;
  return {
    t,
    ...fakes,
    subscription,
    subscribe: (id: string, { tenant = 'acme', card = 'pm_visa', trialEndMs = t.now() } = {}) =>
      subscription(id).create({ tenant, card, cents: 900, trialEnd: new Date(trialEndMs).toISOString() }),
    event: (id: string, key: string, event: StripeEvent) => subscription(id).stripeEvent(event, { key }),
    addEndpoint: (id: string, tenant = 'acme') =>
      t.app.tenants.get(tenant).ask.setEndpoint({ id, url: `http://127.0.0.1/${id}`, secret }),
    postsTo: (endpoint: string) => fakes.posts.filter((post) => post.endpoint === endpoint),
  };
}

interface Fakes {
  readonly charges: Map<string, { invoice: string; card: string; atMs: number }>;
  readonly posts: Post[];
  /** The response of each endpoint that doesn't reply with 200. */
  readonly responses: Map<string, number | 'hang'>;
}

function withBilling(body: (billing: ReturnType<typeof createBilling>) => Promise<void>) {
  const db = fakePostgres();
  const fakes: Fakes = { charges: new Map(), posts: [], responses: new Map() };
  const host = (cluster: Parameters<typeof app>[0]) => {
    const services: Services = {
      db,
      messages: () => Promise.resolve([]),
      charge({ id }, card, key) {
        fakes.charges.set(key, { invoice: id, card, atMs: Date.now() });
        const status = card === 'pm_declined' ? 'declined' : card === 'pm_bank' ? 'processing' : 'succeeded';
        return Promise.resolve({ id: `pi_${fakes.charges.size}`, status });
      },
      async post(url, { headers, body: text, signal }) {
        const [endpoint, signedMs] = [
          new URL(url).pathname.slice(1),
          Number(headers['webhook-timestamp']) * 1_000,
        ];
        fakes.posts.push({ ...(JSON.parse(text) as Post), endpoint, atMs: Date.now(), signedMs });
        const response = fakes.responses.get(endpoint) ?? 200;
        await sleepOn(cluster, response === 'hang' ? day : 10, signal);
        return Number(response);
      },
    };
    return app(cluster, db.state, services);
  };
  const expectedErrors = [/status 503/, /"post" timed out/, /withinMs has passed/];
  const startAt = new Date('2028-01-01');
  return testCluster({ host, standalone: true, startAt, expectedErrors }, (t) =>
    body(createBilling(t, fakes)),
  );
}

test('a subscription from 31 January is billed on the last day of each month for a year, until it is cancelled', () =>
  withBilling(async ({ t, charges, posts, subscribe, subscription, addEndpoint }) => {
    const monthEnds = Array.from({ length: 12 }, (_, month) => Date.UTC(2028, month + 1, 0));
    const customers = ['ada', 'bob', 'cy', 'dee', 'eve'];
    await addEndpoint('main');
    for (const id of customers) await subscribe(id, { trialEndMs: monthEnds[0] });
    await t.skip(366 * day);

    const chargedAt = [...charges.values()].map(({ atMs }) => atMs - (atMs % 1_000));
    expect(chargedAt).toEqual(monthEnds.flatMap((ms) => customers.map(() => ms)));
    expect(posts.filter(({ type }) => type === 'invoice.paid')).toHaveLength(60);
    for (const id of customers) await subscription(id).cancel();
    await t.skip(40 * day);
    expect(charges.size).toBe(60);
  }));

test('a declined card is charged on days 0, 3, 7 and 14, and then the subscription ends', () =>
  withBilling(async ({ t, charges, posts, subscribe, addEndpoint }) => {
    await addEndpoint('main');
    const startMs = t.now();
    await subscribe('ada', { card: 'pm_declined' });
    await t.skip(15 * day);
    expect([...charges.values()].map(({ atMs }) => Math.floor((atMs - startMs) / day))).toEqual([
      0, 3, 7, 14,
    ]);
    expect(posts.slice(-3).map(({ type }) => type)).toEqual([
      'invoice.declined',
      'invoice.unpaid',
      'subscription.cancelled',
    ]);
  }));

test("Stripe's events may be repeated for three days, and arrive in any order", () =>
  withBilling(async ({ t, charges, posts, subscribe, addEndpoint, event }) => {
    await addEndpoint('main');
    await subscribe('ada', { card: 'pm_declined' });
    await t.sleep(5_000);
    await event('ada', 'evt_3', { type: 'card', card: 'pm_bank', createdMs: 2_000 });
    await event('ada', 'evt_2', { type: 'card', card: 'pm_older', createdMs: 1_000 });
    await event('ada', 'evt_1', { type: 'settled', invoice: 'ada-1', payment: 'pi_1', isPaid: false });
    await event('ada', 'evt_4', { type: 'settled', invoice: 'ada-1', payment: 'pi_2', isPaid: true });
    await t.sleep(5_000);
    for (const _ of [1, 2]) {
      await event('ada', 'evt_5', { type: 'refunded', invoice: 'ada-1', cents: 900 });
      await t.skip(3 * day);
    }
    expect([...charges.values()].map(({ card }) => card)).toEqual(['pm_declined', 'pm_bank']);
    expect(posts.slice(2).map(({ type }) => type)).toEqual([
      'invoice.declined',
      'invoice.paid',
      'invoice.refunded',
    ]);
  }));

test('an endpoint that is down is retried with fresh signatures for three days, and is then removed', () =>
  withBilling(async ({ t, responses, subscribe, addEndpoint, postsTo }) => {
    responses.set('down', 503).set('gone', 410).set('back', 503);
    for (const id of responses.keys()) await addEndpoint(id);
    await subscribe('ada');
    await t.skip(day);
    responses.delete('back');
    await t.skip(3 * day);
    await subscribe('bob');
    await t.sleep(5_000);

    const retries = postsTo('down');
    expect(new Set(retries.map(({ sequence }) => sequence))).toEqual(new Set([1]));
    expect(Math.floor((retries.at(-1)!.atMs - retries.at(0)!.atMs) / day)).toBe(2);
    for (const { atMs, signedMs } of retries) expect(atMs - signedMs).toBeLessThan(1_100);
    expect(postsTo('gone')).toHaveLength(1);
    expect(
      postsTo('back')
        .slice(-6)
        .map(({ sequence }) => sequence),
    ).toEqual([1, 2, 3, 4, 5, 6]);
  }));

test("a tenant's hanging endpoints don't delay another tenant, and its failing ones don't delay its others", () =>
  withBilling(async ({ t, responses, subscribe, addEndpoint, postsTo }) => {
    const trialEndMs = t.now() + day;
    for (let at = 0; at < 12; at++) {
      responses.set(`hanging${at}`, 'hang').set(`failing${at}`, 503);
      await Promise.all([addEndpoint(`hanging${at}`, 'slow'), addEndpoint(`failing${at}`)]);
    }
    await Promise.all([subscribe('ada', { tenant: 'slow', trialEndMs }), subscribe('bob', { trialEndMs })]);
    await t.sleep(5_000);
    await addEndpoint('main');
    await subscribe('cy', { trialEndMs });
    await t.sleep(1_000);
    expect(postsTo('main')).toHaveLength(1);
  }));
