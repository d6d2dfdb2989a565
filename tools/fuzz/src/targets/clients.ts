// Fuzzes the frames that a client sends to a gateway, one per line, both as the handshake and within a
// session.
import {
  actor,
  ActorSystem,
  ask,
  FeedSource,
  protocol,
  silentLogger,
  stream,
  tell,
  topic,
} from '@actor/core';
import { noMetrics } from '../../../../packages/core/src/plugin/index.ts';
import { Simulation } from '../../../../packages/core/src/testkit/simulation.ts';
import { Exposures } from '../../../../packages/gateway/src/access/exposures.ts';
import type { Connection } from '../../../../packages/gateway/src/connection.ts';
import { createContext } from '../../../../packages/gateway/src/context.ts';
import { gatewayOptions } from '../../../../packages/gateway/src/options.ts';
import { GatewayService } from '../../../../packages/gateway/src/service.ts';
import { hashSubjectToUserId } from '../../../../packages/gateway/src/sessions/identity.ts';
import { assertThat } from '../reading.ts';
import type { FuzzTarget } from '../target.ts';

const anything = {
  '~standard': { version: 1, vendor: 'fuzz', validate: (value: unknown) => ({ value }) },
} as const;
const Room = protocol('room', {
  echo: ask(anything, anything),
  post: tell(anything),
  lines: stream(anything, anything),
  hidden: ask(),
});
const hello = '{"hello":1,"token":"ada"}';

async function read(input: Uint8Array): Promise<void> {
  const simulation = new Simulation();
  const runtime = simulation.runtime('node');
  const system = new ActorSystem({ runtime, logger: silentLogger });
  let isReached = false;
  const on = {
    echo: (_: unknown, value: unknown) => value,
    post() {},
    async *lines(_: unknown, value: unknown) {
      yield* [value, value, value];
    },
    hidden: () => void (isReached = true),
  };
  const room = system.spawn(actor(Room, { on }));
  const exposures = new Exposures();
  exposures.add(Room, { messages: ['echo', 'post', 'lines'], to: () => room });
  exposures.add(topic('prices', anything), { allow: () => true });
  const feed = () => new FeedSource().open();
  const node = {
    system,
    receptionist: { register() {}, find: () => [] },
    subscribe: () => Object.assign(feed(), { ready: Promise.resolve(), gaps: 0 }),
    health: () => ({ ready: true }),
    events: feed,
  } as never;
  const settings = gatewayOptions.read({ authenticate: () => ({ subject: 'ada' }) });
  const service = new GatewayService(
    createContext(node, { runtime, logger: silentLogger, metrics: noMetrics }, settings),
    exposures,
  );
  const frames = new TextDecoder().decode(input).split('\n');
  for (const [first = '', ...others] of [frames.slice(0, 1), [hello, ...frames]]) {
    const connection: Connection = {
      listener: undefined,
      isFull: false,
      send: (text) => void JSON.parse(text),
      close: () => void (connection.listener = undefined),
    };
    service.accept(connection, {});
    connection.listener?.received(first);
    await simulation.advance(1);
    for (const text of others) connection.listener?.received(text);
    await simulation.advance(1);
    connection.listener?.closed(1_000);
  }
  const { sessions, topics, handshakes } = service.inspect();
  assertThat(!isReached, 'A client reached a message that is not exposed.');
  assertThat(Object.keys(Object.prototype).length === 0, 'Object.prototype was modified.');
  assertThat(
    sessions === 0 && topics === 0 && handshakes === 0,
    'The gateway leaked state of a disconnected client.',
  );
}

const tagged =
  '[{"$date":"2026-01-31T09:00:00.000Z"},{"$map":[[{"$bigint":"7"},{"$set":[{"$bytes":"AQI="}]}]]}]';

export const clients: FuzzTarget = {
  seeds: [
    ['{"hello":1,"token":"ada","session":"home.session","seen":2}', '{"beat":1}', '{"token":"ada"}'],
    [`{"hello":1,"token":"ada","identity":"${hashSubjectToUserId('ada')}","subject":"ada"}`],
    ['{"subscribe":6,"to":"prices","signals":1}', '{"ask":7,"to":"room","m":"echo"}', '{"cancel":6}'],
    [`{"ask":1,"to":"room","key":"lobby","m":"echo","p":${tagged},"ms":2000}`, '{"seen":0}'],
    [
      '{"tell":null,"to":"room","m":"post","p":{"$object":{"$a":1}}}',
      '{"tell":2,"to":"room","m":"post","once":"k"}',
    ],
    ['{"stream":3,"to":"room","m":"lines","p":{"after":0},"credit":1}', '{"credit":3,"n":8}', '{"cancel":3}'],
    ['{"subscribe":4,"to":"prices/pens"}', '{"ask":5,"to":"room","m":"hidden"}'],
  ].map((frames) => new TextEncoder().encode(frames.join('\n'))),
  read,
};
