import fc from 'fast-check';
import { expect, test } from 'vitest';
import { nextChunk } from '../src/frame.ts';
import { headerBytes } from '../src/framing.ts';
import { LaneQueue, frameOverheadBytes } from '../src/lane-queue.ts';

test('a queue that holds only empty frames is still bounded', () => {
  const queue = new LaneQueue(10_000);
  let taken = 0;
  while (taken < 10_000 && queue.push(new Uint8Array(0))) taken += 1;
  expect(taken).toBeLessThan(1_000);
});

test("restore() puts unsent frames back at the front of the queue, up to the queue's limit", () => {
  const queue = new LaneQueue(10 * (frameOverheadBytes + 1));
  const numbers = (): unknown[] => queue.drain().map((frame) => nextChunk(frame, headerBytes, 1)[0]);
  for (const number of [8, 9]) queue.push(Uint8Array.of(number));
  queue.restore([1, 2].map((number) => Uint8Array.of(number)));
  expect(numbers()).toEqual([1, 2, 8, 9]);
  queue.push(Uint8Array.of(99));
  queue.restore(Array.from({ length: 50 }, (_, number) => Uint8Array.of(number)));
  expect(numbers()).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 99]);
});

test('for any pushes and shifts, a queue is FIFO and stays within its limit or holds a single frame', () => {
  const steps = fc.array(fc.oneof(fc.nat(20), fc.constant('shift' as const)), { maxLength: 200 });
  fc.assert(
    fc.property(steps, (all) => {
      const maxBytes = 3 * (frameOverheadBytes + 10);
      const queue = new LaneQueue(maxBytes);
      const model: number[] = [];
      const bytesOf = (sizes: readonly number[]): number =>
        sizes.reduce((sum, size) => sum + size + frameOverheadBytes, 0);
      for (const step of all) {
        if (step === 'shift') expect(queue.shift()?.byteLength).toBe(model.shift());
        else {
          const fits = model.length === 0 || bytesOf([...model, step]) <= maxBytes;
          expect(queue.push(new Uint8Array(step))).toBe(fits);
          if (fits) model.push(step);
        }
        expect([queue.queuedBytes, queue.isEmpty]).toEqual([bytesOf(model), model.length === 0]);
        expect(queue.peek()?.byteLength).toBe(model[0]);
      }
      expect(queue.drain().map((frame) => frame.byteLength)).toEqual(model);
      expect([queue.queuedBytes, queue.isEmpty]).toEqual([0, true]);
    }),
  );
});

test('a long queue keeps its order when its consumed entries are compacted', () => {
  const queue = new LaneQueue(100_000_000);
  for (let number = 0; number < 5_000; number += 1) queue.push(new Uint8Array(number));
  for (let number = 0; number < 5_000; number += 1) expect(queue.shift()?.byteLength).toBe(number);
});
