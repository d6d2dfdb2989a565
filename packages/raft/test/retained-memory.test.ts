import { expect, test } from 'vitest';
import type { Command, SnapshotMark } from '../src/core/entry.ts';
import { Log } from '../src/core/log.ts';
import { resolveSettings } from '../src/core/settings.ts';
import { encodeCommand } from '../src/driver/command.ts';
import { Sessions } from '../src/driver/sessions.ts';

/** Returns bytes as they come from Node's buffer pool or a socket read. */
const viewOf = (length: number, fill: number): Uint8Array =>
  Buffer.alloc(65_536, fill).subarray(100, 100 + length);

test.each([1, 130, 4_096, 4_097, 20_000])(
  'log entries of %i bytes retain little more memory than their length',
  (length) => {
    const log = new Log({ index: 0, term: 0 } as SnapshotMark, [], 0);
    for (let index = 1; index <= 50; index += 1)
      log.append([{ kind: 'command', index, term: 1, data: viewOf(length, index) }]);
    const parts = log.slice(1, 50, Infinity).map((entry) => (entry as Command).data);
    const buffers = [...new Set(parts.map(({ buffer }) => buffer))];
    expect(buffers.reduce((sum, { byteLength }) => sum + byteLength, 0)).toBeLessThan(
      50 * length * 1.25 + 16_385,
    );
    expect(parts.every((data, at) => Buffer.compare(data, viewOf(length, at + 1)) === 0)).toBe(true);
  },
);

test('a session retains only the bytes of a cached result, not its backing buffer', () => {
  const sessions = new Sessions();
  sessions.open(1);
  sessions.applyOnce(1, 1, () => viewOf(8, 7));
  const repeated = sessions.applyOnce(1, 1, () => expect.unreachable());
  expect([repeated?.[0], repeated?.buffer.byteLength]).toEqual([7, 8]);
});

test('small encoded commands are packed into shared buffers, even between unrelated allocations', () => {
  const commands = Array.from({ length: 50 }, () => {
    for (let count = 0; count < 25; count += 1) Buffer.allocUnsafe(3_000);
    return encodeCommand({ kind: 'value', value: new Uint8Array(100) });
  });
  expect(new Set(commands.map(({ buffer }) => buffer)).size).toBeLessThanOrEqual(2);
});

test('the settings, which last as long as the node, do not retain the log that it started with', () => {
  const entries = [{ kind: 'command', index: 1, term: 1, data: viewOf(8, 1) }] as const;
  const snapshot = { index: 0, term: 0 } as SnapshotMark;
  const settings = resolveSettings({ id: 1, random: () => 0, snapshot, entries });
  expect(Object.values(settings)).not.toContain(entries);
});
