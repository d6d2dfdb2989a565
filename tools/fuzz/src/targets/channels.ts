// Fuzzes the channel name prefix of frames that share a transport.
import { silentLogger } from '@actor/core';
import { noMetrics, type Transport } from '@actor/core/plugin';
import { Channels } from '../../../../packages/core/src/plugin/channels.ts';
import { assertThat } from '../reading.ts';
import type { FuzzTarget } from '../target.ts';

const address = { host: '10.0.0.1', port: 1 };
const peer = { nodeId: 'b', incarnation: 1, address };

const frame = (name: string): Uint8Array => Buffer.from(`${String.fromCharCode(name.length)}${name}payload`);

export const channels: FuzzTarget = {
  seeds: [frame(''), frame('actors'), frame('raft'), frame('nobody')],
  read: (input) => {
    let receive: Parameters<Transport['receive']>[0] = () => {};
    const transport = {
      receive: (listener: typeof receive) => void (receive = listener),
      onLink: () => {},
    } as unknown as Transport;
    const all = new Channels({
      transport,
      addressOf: () => address,
      logger: silentLogger,
      metrics: noMetrics,
    });
    for (const name of ['actors', 'raft'])
      all.open(name, 'user').receive((_, bytes) => {
        const whole = Buffer.concat([Buffer.of(name.length), Buffer.from(name), bytes]);
        assertThat(whole.equals(input), 'A frame was delivered to the wrong channel.');
      });
    receive(peer, input, 'user');
  },
};
