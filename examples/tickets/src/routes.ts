// The shop's public HTTP routes.

import { live } from '@actor/core';
import { Hono } from 'hono';
import type { App } from './app.ts';

export function routes({ shows }: App) {
  return new Hono().get('/seats', async (c) => c.json(await live(shows.get('gala')).seats().get()));
}
