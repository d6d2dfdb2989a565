// Registers the chat's three entity types and its bot on a node, and defines what browsers may do with them.

import { defineApp } from '@actor/cluster';
import { gateway, presenceEntity } from '@actor/gateway';
import { workflows } from '@actor/workflow';
import { People, Reader, Room } from '../contract.ts';
import { isRoomName } from '../rules.ts';
import { answer } from './answer.ts';
import type { Guests } from './guests.ts';
import type { Model } from './model.ts';
import { reader } from './reader.ts';
import { room } from './room.ts';

export const app = defineApp((cluster, model: Model) => ({
  rooms: cluster.entities(room, { args: () => cluster.self().nodeId }),
  // Users are waiting, so in a deploy an answer leaves its node and continues at once.
  answers: workflows(cluster, answer, { args: () => model, stopTimeoutMs: 100, deployGapMs: 0, keepMs: 0 }),
  people: cluster.entities(presenceEntity(People)),
  readers: cluster.entities(reader),
}));

export function createGateway({ rooms, people, readers }: ReturnType<typeof app>, guests: Guests) {
  const web = gateway({ authenticate: ({ token }) => guests.verify(token) });
  web.expose(Room, {
    messages: ['post', 'stop', 'recent', 'history', 'lastId', 'host'],
    to: ({ key }) => isRoomName(key) && rooms.get(key),
  });
  web.expose(People, { messages: ['join', 'list'], to: ({ key }) => isRoomName(key) && people.get(key) });
  // The key comes from the authenticated user, so each user can reach only their own entity.
  web.expose(Reader, { messages: ['read', 'marks'], to: ({ user }) => readers.get(user.subject) });
  return web;
}
