// Tests the application in simulated time. The fake database executes no SQL, which the `.int` tests do.

import { reliable } from '@actor/core';
import { fakePostgres, sleepOn, type TestCluster, testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { type App, app } from '../src/app.ts';
import type { StripeEvent } from '../src/protocols.ts';
import type { Services } from '../src/services.ts';

const [minute, day] = [60_000, 86_400_000];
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
    /** Skips one day at a time, so that each day's work is done on that day. */
    skipDays: async (count: number) => {
      for (let skipped = 0; skipped < count; skipped++) await t.skip(day);
    },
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
    const now = () => cluster.system.runtime.wallMs();
    const services: Services = {
      db,
      messages: () => Promise.resolve([]),
      charge({ id }, card, key) {
        fakes.charges.set(key, { invoice: id, card, atMs: now() });
        const status = card === 'pm_declined' ? 'declined' : card === 'pm_bank' ? 'processing' : 'succeeded';
        return Promise.resolve({ id: `pi_${fakes.charges.size}`, status });
      },
      async post(url, { headers, body: text, signal }) {
        const [endpoint, signedMs] = [
          new URL(url).pathname.slice(1),
          Number(headers['webhook-timestamp']) * 1_000,
        ];
        fakes.posts.push({ ...(JSON.parse(text) as Post), endpoint, atMs: now(), signedMs });
        const response = fakes.responses.get(endpoint) ?? 200;
        await sleepOn(cluster, response === 'hang' ? day : 10, signal);
        return Number(response);
      },
    };
    return app(cluster, db.state, services);
  };
  const expectedErrors = [/status 503/, /"post" timed out/, /withinMs has passed/];
  return testCluster({ host, standalone: true, expectedErrors }, (t) => body(createBilling(t, fakes)));
}

test('a subscription from 31 January is billed once on the last day of each month, until it is cancelled', () =>
  withBilling(async ({ t, charges, subscribe, subscription }) => {
    const year = new Date(t.now()).getUTCFullYear() + 1;
    const monthEnds = [1, 2, 3, 4].map((month) => Date.UTC(year, month, 0));
    await subscribe('ada', { trialEndMs: monthEnds[0] });
    for (const endMs of monthEnds) {
      await t.skip(endMs - minute - t.now());
      await t.skip(minute);
    }
    await subscription('ada').cancel();
    await t.skip(40 * day);
    expect([...charges.values()].map(({ atMs }) => atMs - (atMs % day))).toEqual(monthEnds);
  }));

test('a declined card is charged on days 0, 3, 7 and 14, and then the subscription ends', () =>
  withBilling(async ({ t, charges, posts, subscribe, addEndpoint, skipDays }) => {
    await addEndpoint('main');
    const startMs = t.now();
    await subscribe('ada', { card: 'pm_declined' });
    await t.sleep(5_000);
    await skipDays(15);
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
  withBilling(async ({ t, responses, subscribe, addEndpoint, postsTo, skipDays }) => {
    responses.set('down', 503).set('gone', 410).set('back', 503);
    for (const id of responses.keys()) await addEndpoint(id);
    await subscribe('ada');
    await t.sleep(5_000);
    await skipDays(1);
    responses.delete('back');
    await skipDays(3);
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
