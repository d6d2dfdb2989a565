// Hosts the rooms on a node, and defines what clients may do.

import { defineApp } from '@actor/cluster';
import { gateway } from '@actor/gateway';
import { Room } from './protocol.ts';
import { room, type Settings } from './room.ts';
import { bots } from './world.ts';

export const app = defineApp((cluster, settings: Settings) => {
  const rooms = cluster.entities(room, { args: () => settings });
  const web = gateway({
    // In this demo, the token is the player's name. Verify a real token here.
    authenticate: ({ token = '' }) =>
      /^\P{C}{1,20}$/u.test(token) && !bots.includes(token) && { subject: token },
    // A silent connection counts as lost after at most two heartbeats.
    beatMs: 2_000,
  });
  web.expose(Room, {
    messages: ['play', 'steer', 'world', 'match'],
    to: ({ key }) => /^[1-9]\d?$/.test(key) && rooms.get(key),
  });
  return { rooms, web };
});
