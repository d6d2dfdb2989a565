// Uses a generated application over HTTP, as its README does.

import { setTimeout } from 'node:timers/promises';
import { expect } from 'vitest';
import type { Feature } from '../src/arguments.ts';
import type { RunningApp } from './generated-apps.int.ts';

export const tea: readonly { readonly product: string }[] = [{ product: 'tea' }];
export const patiently: { readonly timeout: number; readonly interval: number } = {
  timeout: 60_000,
  interval: 250,
};

export const get = async (url: string): Promise<unknown> => (await fetch(url)).json();

export async function post(url: string, body?: unknown, key?: string): Promise<readonly [number, unknown]> {
  const headers = key === undefined ? {} : { 'idempotency-key': key };
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) });
  const text = await response.text();
  return [response.status, text === '' ? undefined : JSON.parse(text)];
}

/** Repeats a request with one idempotency key after a 503 or a 504, as the manual tells clients to. */
export async function postUntilAnswered(url: string, body?: unknown): Promise<readonly [number, unknown]> {
  const key = crypto.randomUUID();
  for (let attempt = 1; ; attempt += 1) {
    const response = await post(url, body, key);
    if (![503, 504].includes(response[0]) || attempt === 20) return response;
    await setTimeout(1_000);
  }
}

export async function untilReady({ env }: RunningApp): Promise<void> {
  const url = `http://127.0.0.1:${env['ADMIN_PORT']}/health/ready`;
  await expect.poll(() => get(url), patiently).toMatchObject({ ready: true });
}

/** Checks out a cart, and returns the id of the order. */
export async function checkOut(cart: string): Promise<string> {
  const [status, receipt] = await postUntilAnswered(`${cart}/checkout`);
  // On a busy machine, the checkout may reply before the order is paid.
  expect(status).toBeOneOf([200, 202]);
  return (receipt as { orderId: string }).orderId;
}

/**
 * Fills the customer's cart while watching it, checks out twice, and follows the one order to its end. Returns
 * the id of the order.
 */
export async function buyTea(url: string, customer: string, features: readonly Feature[]): Promise<string> {
  const cart = `${url}/carts/${customer}`;
  const { sold } = (await get(`${url}/products/tea`)) as { sold: number };
  const watch = await fetch(`${url}/actors/stream/cart/items`, {
    method: 'POST',
    headers: { authorization: `Bearer ${customer}` },
  });
  expect(await post(cart, { product: 7 })).toMatchObject([400, { why: expect.stringMatching(/^product/) }]);
  const key = crypto.randomUUID();
  for (const _ of ['request', 'repeat']) expect(await post(cart, tea[0], key)).toEqual([200, tea]);
  expect(await post(cart, { product: 'ink' }, key)).toEqual([400, { code: 'ACTOR_KEY_REUSED' }]);
  expect(await post(cart, tea[0], 'k'.repeat(300))).toEqual([400, { code: 'ACTOR_CONFIG_INVALID' }]);
  let events = '';
  for await (const text of watch.body?.pipeThrough(new TextDecoderStream()) ?? [])
    if ((events += text).includes('tea')) break;
  expect(events).toContain(`data: ${JSON.stringify(tea)}`);

  const unknown = `${url}/orders/unknown`;
  for (const early of [fetch(unknown), fetch(`${unknown}/shipped`, { method: 'POST' })])
    expect((await early).status).toBe(404);
  const orderId = await checkOut(cart);
  const order = `${url}/orders/${orderId}`;
  const receipt = { orderId, cents: 500 };
  expect(await post(`${cart}/checkout`)).toMatchObject([422, { details: { lastReceipt: receipt } }]);
  await expect.poll(() => get(`${url}/products/tea`), patiently).toEqual({ sold: sold + 1 });

  if (features.includes('postgres')) expect(await get(`${url}/popular`)).toMatchObject(tea);
  if (features.includes('web')) {
    expect(await (await fetch(url)).text()).toContain('src="/page.js"');
    expect(await (await fetch(`${url}/page.js`)).text()).toContain('A cart holds');
  } else expect(await get(url)).toEqual([]);
  if (features.includes('workflow')) {
    await expect.poll(() => get(order), patiently).toMatchObject({ state: 'waiting' });
    expect(await post(`${order}/shipped`)).toEqual([202, undefined]);
    await expect.poll(() => get(order), patiently).toMatchObject({ result: `${orderId} is on its way` });
  }
  return orderId;
}
