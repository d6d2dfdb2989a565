// Sockets of the collaborative editor: a frame that was broadcast is stored, and no closed socket stays in its entity.
import assert from 'node:assert/strict';
import { ask, type ContextOf, durable, protocol, silentLogger } from '@actor/core';
import { Bridge } from '../../../../../examples/documents/src/sockets/bridge.ts';
import {
  socketHandlers,
  socketMessages,
  Sockets,
} from '../../../../../examples/documents/src/sockets/index.ts';
import { FakeSocket } from '../../../../../examples/documents/test/fake-socket.ts';
import { hostWithoutFeature } from '../earlier-code.ts';
import { assertOrder, assertTexts } from '../model.ts';
import type { Row, User } from '../row.ts';

const state = () => ({ texts: [] as string[] });
const local = () => ({ sockets: new Sockets() });
const Channel = protocol('channel', {
  read: ask<void, { texts: string[]; socketCount: number }>(),
  ...socketMessages,
});
type Context = ContextOf<
  typeof Channel,
  { state: ReturnType<typeof state>; local: ReturnType<typeof local> }
>;

const channel = durable(Channel, {
  state,
  local,
  on: {
    read: (ctx) => ({ texts: ctx.state.texts, socketCount: ctx.local.sockets.size }),
    ...socketHandlers<Context>({
      open() {},
      frame(ctx, _, frame) {
        if (!ctx.state.texts.includes(String(frame))) ctx.state.texts.push(String(frame));
        ctx.local.sockets.broadcast(ctx, frame);
      },
    }),
  },
});

const pollMs = 100;

export const sockets: Row = {
  feature: 'sockets',
  create() {
    /** Each user keeps one socket open between calls, on whichever node accepted it. */
    const open = new Map<User, FakeSocket>();
    return {
      entityOf: ({ user }) => ({ type: 'channel', id: user }),
      hostEarlier: (cluster) => hostWithoutFeature(cluster, 'channel', state),
      host(cluster) {
        const channels = cluster.entities(channel);
        const { runtime } = cluster.system;
        const bridge = new Bridge(runtime, silentLogger, { pingMs: 3_600_000 });
        function socketOf(user: User): FakeSocket {
          const known = open.get(user);
          if (known && known.closeCode === undefined) return known;
          const socket = new FakeSocket(runtime);
          bridge.connect(socket, { entity: channels.get(user), subject: user });
          open.set(user, socket);
          return socket;
        }
        return {
          async call({ user, text }) {
            const socket = socketOf(user);
            socket.received.length = 0;
            socket.write(text);
            // The broadcast is the only acknowledgement.
            while (!socket.received.includes(text)) {
              if (socket.closeCode !== undefined)
                throw new Error(`The socket closed with ${socket.closeCode}.`);
              await new Promise<void>((resolve) => runtime.after(pollMs, resolve));
            }
          },
          remove: ({ user }) => channels.delete(user),
          erase: (user) => channels.delete(user),
          async check(user, calls) {
            const { texts, socketCount } = await channels.get(user).ask.read();
            assertTexts('the channel', texts, calls);
            assertOrder('the channel', texts, calls);
            const isOpen = open.has(user) && open.get(user)?.closeCode === undefined;
            assert.equal(socketCount, Number(isOpen), 'the channel has the wrong number of sockets');
          },
        };
      },
    };
  },
};
