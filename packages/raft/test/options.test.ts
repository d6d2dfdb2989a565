import { defaultTiming } from '@actor/core/plugin';
import { describe, expect, test } from 'vitest';
import { memoryStorage, raft } from '../src/index.ts';
import { resolveOptions, toTickTiming } from '../src/options.ts';

const storage = memoryStorage();

describe('options', () => {
  test('raft() needs a storage, and its error names both choices and the upgrade step', () => {
    const message = /raft\.storage is missing.*fileStorage.*memoryStorage.*"Say where the data is stored"/s;
    // @ts-expect-error -- The options are required.
    expect(() => raft()).toThrow(message);
    // @ts-expect-error -- The storage is required.
    expect(() => raft({ votersMax: 3 })).toThrow(message);
  });

  test('raft() reports all invalid options in one error', () => {
    const wrong = {
      votersMax: 4,
      bootstrapExpect: 0,
      electionTimeoutMs: -1,
      peers: ['nowhere'],
      vottersMax: 3,
      storage: './data' as never,
    };
    expect(() => raft(wrong)).toThrow(
      /votersMax must be 1, 3, 5 or 7, not 4.*bootstrapExpect.*electionTimeoutMs.*peers\[0\].*vottersMax is not an option.*storage must be a log storage/,
    );
  });

  test('an option set to undefined gets its default', () => {
    expect(resolveOptions({ storage, keepEntries: undefined, votersMax: undefined })).toEqual(
      resolveOptions({ storage }),
    );
  });
});

describe('tick timing', () => {
  test("the timing defaults to the host's election timeout, with ten heartbeats per timeout", () => {
    expect(toTickTiming(resolveOptions({ storage }), defaultTiming)).toEqual({
      tickMs: 50,
      heartbeatTicks: 2,
      electionTicks: 20,
      electionTimeoutMs: 1_000,
    });
    expect(
      toTickTiming(resolveOptions({ storage }), { ...defaultTiming, electionTimeoutMs: 300 }),
    ).toMatchObject({
      tickMs: 15,
    });
  });

  test('a heartbeat interval above a third of the election timeout is rejected', () => {
    const options = resolveOptions({ storage, heartbeatIntervalMs: 400 });
    expect(() => toTickTiming(options, defaultTiming)).toThrow(
      'at most a third of the election timeout (1000 ms)',
    );
  });
});
