import fc from 'fast-check';
import { expect, test } from 'vitest';
import { LaneQueues, lanes } from '../../src/plugin/lane-queues.ts';

const frameOverheadBytes = 64;

test('a send queue never exceeds its byte limit, except to hold a single oversized frame', () => {
  const push = fc.record({
    kind: fc.constant('push' as const),
    size: fc.nat(20),
    lane: fc.constantFrom(...lanes),
  });
  const take = fc.record({
    kind: fc.constant('take' as const),
    lane: fc.constantFrom(...lanes),
    bytesMax: fc.integer({ min: 1, max: 300 }),
  });
  fc.assert(
    fc.property(fc.array(fc.oneof(push, take)), (steps) => {
      const maxBytes = 3 * (frameOverheadBytes + 10);
      const queues = new LaneQueues(maxBytes);
      const model = { control: [] as number[], user: [] as number[], bulk: [] as number[] };
      for (const step of steps) {
        const held = model[step.lane];
        if (step.kind === 'take') {
          let [count, bytes] = [0, 0];
          while (count < held.length && bytes < step.bytesMax)
            bytes += frameOverheadBytes + (held[count++] ?? 0);
          expect(queues.take(step.lane, step.bytesMax).map((frame) => frame.byteLength)).toEqual(
            held.splice(0, count),
          );
          continue;
        }
        const bytes = [...held, step.size].reduce((sum, size) => sum + size + frameOverheadBytes, 0);
        const fits = held.length === 0 || bytes <= maxBytes;
        expect(queues.push(new Uint8Array(step.size), step.lane)).toBe(fits);
        if (fits) held.push(step.size);
      }
    }),
  );
});
