// A small MQTT 3.1.1 broker on the folder `sockets`, to show that it serves more than Yjs. It has exact topics,
// acknowledged publishing, stored retained messages, and wills.
import { type ContextOf, durable, protocol } from '@actor/core';
import { generate, type IConnectPacket, type Packet, type Parser, parser } from 'mqtt-packet';
import { type Socket, socketHandlers, socketMessages, Sockets } from '../src/sockets/index.ts';

interface Session {
  /** A packet may span frames, and a frame may have several packets. */
  readonly parser: Parser;
  readonly packets: Packet[];
  readonly topics: Set<string>;
  will?: IConnectPacket['will'];
}

const Broker = protocol('broker', socketMessages);
const state = () => ({ retained: new Map<string, Uint8Array>() });
const local = () => ({ sockets: new Sockets<Session>() });
type Context = ContextOf<typeof Broker, { state: ReturnType<typeof state>; local: ReturnType<typeof local> }>;

const publication = (topic: string, payload: Uint8Array | string, retain: boolean): Buffer =>
  generate({ cmd: 'publish', topic, payload: Buffer.from(payload), qos: 0, dup: false, retain });

function publish(ctx: Context, topic: string, payload: Uint8Array | string): void {
  const isSubscriber = ({ data }: Socket<Session>) => data?.topics.has(topic) === true;
  ctx.local.sockets.broadcast(ctx, publication(topic, payload, false), isSubscriber);
}

function handle(ctx: Context, socket: Socket<Session>, session: Session, packet: Packet): void {
  const { sockets } = ctx.local;
  const reply = (answer: Packet) => sockets.send(ctx, socket, generate(answer));
  if (packet.cmd === 'connect') {
    session.will = packet.will;
    reply({ cmd: 'connack', returnCode: 0, sessionPresent: false });
  } else if (packet.cmd === 'subscribe') {
    reply({ cmd: 'suback', messageId: packet.messageId ?? 0, granted: packet.subscriptions.map(() => 0) });
    for (const { topic } of packet.subscriptions) {
      ctx.afterCommit(() => session.topics.add(topic));
      const retained = ctx.state.retained.get(topic);
      if (retained) sockets.send(ctx, socket, publication(topic, retained, true));
    }
  } else if (packet.cmd === 'publish') {
    if (packet.retain) ctx.state.retained.set(packet.topic, Uint8Array.from(Buffer.from(packet.payload)));
    publish(ctx, packet.topic, packet.payload);
    if (packet.qos === 1) reply({ cmd: 'puback', messageId: packet.messageId ?? 0 });
  } else if (packet.cmd === 'pingreq') reply({ cmd: 'pingresp' });
  else if (packet.cmd === 'disconnect') {
    session.will = undefined;
    sockets.close(ctx, socket, { code: 1000, reason: '' });
  } else sockets.close(ctx, socket, { code: 1003, reason: `${packet.cmd} is not supported.` });
}

export const broker = durable(Broker, {
  state,
  local,
  on: socketHandlers<Context, Session>({
    open(_, socket) {
      const packets: Packet[] = [];
      socket.data = { parser: parser().on('packet', (one) => packets.push(one)), packets, topics: new Set() };
    },
    frame(ctx, socket, frame) {
      const session = socket.data as Session;
      session.parser.parse(Buffer.from(frame));
      for (const packet of session.packets.splice(0)) handle(ctx, socket, session, packet);
    },
    close(ctx, { data }) {
      if (data?.will) publish(ctx, data.will.topic, data.will.payload);
    },
  }),
});
