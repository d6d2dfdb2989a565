// An application with a permission, a view, a presence list and a disconnect rule.
import { defineApp } from '@actor/cluster';
import { ask, durable, message, presenceProtocol, protocol, stream, tell, view } from '@actor/core';
import { z } from 'zod';
import { gateway, type GatewayOptions, presenceEntity } from '../../src/index.ts';

export const graceMs = 30_000;
export const People = presenceProtocol('people', z.object({}));
export const Member = protocol('member', {
  add: ask(z.int(), z.int()),
  repeat: ask(z.tuple([z.string(), z.int()]), z.string()),
  points: view(undefined, z.int()),
  attend: stream(z.void(), z.string()),
  seat: ask(z.void(), z.string()),
  setSeat: tell<'taken' | 'away' | 'lost'>(),
});

const member = durable(Member, {
  state: () => ({ points: 0, seat: 'free' }),
  views: { points: ({ state }) => state.points },
  on: {
    add: ({ state }, points) => (state.points += points),
    repeat: (_, [text, count]) => text.repeat(count),
    async *attend(ctx) {
      const { self, signal } = ctx;
      const ended = new Promise((resolve) => signal.addEventListener('abort', resolve));
      self.tell.setSeat('taken');
      try {
        yield 'welcome';
        await ended;
      } finally {
        self.tell.setSeat('away');
      }
    },
    seat: ({ state }) => state.seat,
    setSeat(ctx, seat) {
      if (seat !== 'lost' || ctx.state.seat === 'away') ctx.state.seat = seat;
      if (seat === 'away') ctx.remind('grace', { afterMs: graceMs }, message('setSeat', 'lost'));
    },
  },
});

export const club = defineApp((cluster) => ({
  members: cluster.entities(member),
  people: cluster.entities(presenceEntity(People)),
}));
export type Club = ReturnType<typeof club>;

export const clubGateway =
  (options: Partial<GatewayOptions> = {}, allows = (subject: string, key: string) => subject === key) =>
  ({ members, people }: Club) =>
    gateway({
      authenticate({ token, cookies }) {
        const subject = token ?? cookies['user'];
        return subject !== undefined && { subject };
      },
      ...options,
    })
      .expose(People, { messages: ['join', 'list'], to: () => people.get('all') })
      .expose(Member, {
        messages: ['add', 'repeat', 'points', 'attend'],
        to: ({ user, key }) => allows(user.subject, key) && members.get(key),
      });
