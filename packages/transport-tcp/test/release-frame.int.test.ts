import { systemRuntime } from '@actor/core';
import { transportContext } from '@actor/core/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { tcp } from '../src/index.ts';
import { secret, start, until } from './nodes.ts';

const frameBytes = 100_000;
const releasedBytes = 'transfer' in ArrayBuffer.prototype ? 0 : frameBytes;

test('a released frame is freed, unless a second listener has received it', async () => {
  const sender = await start({ secret }, { nodeId: 'a' });
  const receiver = tcp({ secret })(transportContext({ nodeId: 'b', runtime: systemRuntime() }));
  await receiver.start();
  onTestFinished(() => receiver.stop({ deadlineMs: 50 }));
  const frames: Uint8Array[] = [];
  receiver.receive((_, frame) => {
    frames.push(frame);
    if (frame[0] === 1) receiver.releaseFrame?.(frame.subarray(1));
  });
  const send = (fill: number): boolean =>
    sender.transport.send(receiver.address(), Buffer.alloc(frameBytes, fill), 'user');
  send(0);
  send(1);
  await until(() => frames.length === 2, 'two frames');
  receiver.receive(() => {});
  send(1);
  await until(() => frames.length === 3, 'the third frame');
  expect(frames.map(({ length }) => length)).toEqual([frameBytes, releasedBytes, frameBytes]);
});
