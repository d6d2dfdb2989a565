// The gateway lets browsers and other clients call actors and watch their views, under `/actors`.

import { gateway } from '@actor/gateway';
import type { App } from './app.ts';
import { Cart } from './protocol.ts';

export function createGateway({ carts }: App) {
  // This demo trusts any token as a user name. Verify a session cookie or a JWT here before you go live.
  const web = gateway({ authenticate: ({ token }) => (token ? { subject: token } : undefined) });
  web.expose(Cart, { messages: ['add', 'checkOut', 'items'], to: ({ user }) => carts.get(user.subject) });
  return web;
}
