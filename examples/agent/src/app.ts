// Hosts the agent on a node, and defines what clients may do.

import { defineApp } from '@actor/cluster';
import { gateway } from '@actor/gateway';
import { Budget, budget } from './budget.ts';
import { type Services, Support } from './support.ts';

export const app = defineApp((cluster, services: Services) => {
  const budgets = cluster.entities(budget);
  const chats = Support.host(cluster, services);
  // In this demo, the token is the user's name. Verify a real token here.
  const web = gateway({ authenticate: ({ token = '' }) => /^\w{1,40}$/.test(token) && { subject: token } });
  web.expose(Support, chats.perUser);
  web.expose(Budget, { messages: ['tokens'], to: ({ user }) => budgets.get(user.subject) });
  return { chats, budgets, web };
});
