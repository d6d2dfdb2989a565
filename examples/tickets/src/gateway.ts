// Decides what each user may reach from a browser.

import { gateway } from '@actor/gateway';
import type { App } from './app.ts';
import { PurchaseRun, Show, Wallet } from './protocol.ts';

export function createGateway({ shows, wallets, purchases }: App) {
  // For now, the token is the user's name. Verify a real token before you go live.
  const web = gateway({ authenticate: ({ token }) => (token ? { subject: token } : undefined) });
  web.expose(Show, { messages: ['hold', 'seats'], to: ({ key }) => key === 'gala' && shows.get(key) });
  web.expose(Wallet, { messages: ['topUp', 'balance', 'give'], to: ({ user }) => wallets.get(user.subject) });
  web.expose(PurchaseRun, { messages: ['run'], to: ({ user }) => purchases.get(user.subject) });
  return web;
}
