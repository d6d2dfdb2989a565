import { defaultTiming } from '@actor/core/plugin';
import { describe, expect, test } from 'vitest';
import { raft } from '../src/index.ts';
import { resolveOptions, toTickTiming } from '../src/options.ts';

describe('options', () => {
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
    expect(resolveOptions({ keepEntries: undefined, votersMax: undefined })).toEqual({
      ...resolveOptions({}),
      storage: expect.anything(),
    });
  });
});

describe('tick timing', () => {
  test("the timing defaults to the host's election timeout, with ten heartbeats per timeout", () => {
    expect(toTickTiming(resolveOptions({}), defaultTiming)).toEqual({
      tickMs: 50,
      heartbeatTicks: 2,
      electionTicks: 20,
      electionTimeoutMs: 1_000,
    });
    expect(toTickTiming(resolveOptions({}), { ...defaultTiming, electionTimeoutMs: 300 })).toMatchObject({
      tickMs: 15,
    });
  });

  test('a heartbeat interval above a third of the election timeout is rejected', () => {
    const options = resolveOptions({ heartbeatIntervalMs: 400 });
    expect(() => toTickTiming(options, defaultTiming)).toThrow(
      'at most a third of the election timeout (1000 ms)',
    );
  });
});
