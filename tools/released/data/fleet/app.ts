// The application `fleet` of the fixtures, which has every pattern, a chat, a handover and enqueued jobs.
// Stored runs are replayed against this folder, so add new scenarios and leave the existing names and steps as they are.

import { defineApp } from '@actor/cluster';
import type { Environment } from '../application.ts';
import { Nodes, type NodesOptions } from '../nodes.ts';
import { hostChargers } from './chargers.ts';
import { hostChats } from './chats.ts';
import { hostFeeds } from './feeds.ts';
import { hostJobs } from './jobs.ts';
import { hostQueues } from './queues.ts';
import { hostRooms } from './rooms.ts';
import { hostSemaphores } from './semaphores.ts';

const app = defineApp((cluster, environment: Environment) => ({
  ...hostChargers(cluster, environment),
  ...hostQueues(cluster, environment),
  ...hostSemaphores(cluster, environment),
  ...hostFeeds(cluster, environment),
  chats: hostChats(cluster, environment),
  jobs: hostJobs(cluster, environment),
  rooms: hostRooms(cluster),
}));

export type Fleet = ReturnType<typeof app>;

export function deployFleet(options: Omit<NodesOptions, 'segmentBytes'>, environment: Environment) {
  const nodes = new Nodes({ ...options, segmentBytes: 1_048_576 });
  async function start(nodeName: string) {
    const { cluster, store } = await nodes.start(nodeName);
    return { cluster, fleet: app(cluster, { store, stateLoss: 'accepted' }, environment) };
  }
  return { start, startAll: () => nodes.startEach(start), stop: () => nodes.stop() };
}
