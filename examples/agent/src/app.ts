// Hosts the agent on a node, and defines what browsers may do.

import { defineApp } from '@actor/cluster';
import { gateway } from '@actor/gateway';
import { workflows } from '@actor/workflow';
import { budget } from './budget.ts';
import { conversation } from './conversation.ts';
import { Budget, Conversation } from './protocol.ts';
import { type Services, turn } from './turn.ts';

export const app = defineApp({ edition: 2027 }, (cluster, services: Services) => ({
  conversations: cluster.entities(conversation),
  budgets: cluster.entities(budget),
  turns: workflows(cluster, turn, { args: () => services, deployGapMs: 0, stepsMax: 1_000 }),
}));

export function createGateway({ conversations, budgets }: ReturnType<typeof app>) {
  // In this demo, the token is the user's name. Verify a real token here.
  const web = gateway({ authenticate: ({ token = '' }) => /^\w{1,40}$/.test(token) && { subject: token } });
  web.expose(Conversation, {
    messages: ['send', 'stop', 'decide', 'transcript', 'latest'],
    to: ({ user, key }) => /^[\w-]{1,40}$/.test(key) && conversations.get(`${user.subject}/${key}`),
  });
  web.expose(Budget, { messages: ['tokens'], to: ({ user }) => budgets.get(user.subject) });
  return web;
}
