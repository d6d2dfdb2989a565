// Hosts the agent on a node, and defines what browsers may do.

import type { ClusterManager } from '@actor/cluster';
import type { StateStoreFactory } from '@actor/core';
import { gateway } from '@actor/gateway';
import { workflows } from '@actor/workflow';
import { budget } from './budget.ts';
import { conversation } from './conversation.ts';
import { Budget, Conversation } from './protocol.ts';
import { type Services, turn } from './turn.ts';

export function createApp(
  cluster: ClusterManager,
  storage: { store: StateStoreFactory },
  services: Services,
) {
  const conversations = cluster.entities(conversation, storage);
  const budgets = cluster.entities(budget, storage);
  workflows(cluster, turn, { ...storage, args: () => services, deployGapMs: 0, stepsMax: 1_000 });

  // In this demo, the token is the user's name. Verify a real token here.
  const web = gateway({ authenticate: ({ token = '' }) => /^\w{1,40}$/.test(token) && { subject: token } });
  web.expose(Conversation, {
    messages: ['send', 'stop', 'decide', 'transcript', 'latest'],
    to: ({ user, key }) => /^[\w-]{1,40}$/.test(key) && conversations.get(`${user.subject}/${key}`),
  });
  web.expose(Budget, { messages: ['tokens'], to: ({ user }) => budgets.get(user.subject) });
  return { web, conversations, budgets };
}
