import { describe, expect, test } from 'vitest';
import { systemRuntime } from '@actor/core';
import { gossip } from '@actor/gossip';
import { memory, memoryFabric } from '@actor/transport-memory';
import { ClusterManager, type ClusterConfig } from '../../src/index.ts';

const transport = memory({ fabric: memoryFabric() });

function validationErrors(config: unknown): Record<string, string> {
  try {
    new ClusterManager(config as ClusterConfig);
  } catch (error) {
    const { details } = error as { details: { faults: { path: string; message: string }[] } };
    expect(error).toMatchObject({ code: 'ACTOR_CONFIG_INVALID', outcome: 'none' });
    return Object.fromEntries(details.faults.map(({ path, message }) => [path, message]));
  }
  return {};
}

describe('config validation', () => {
  test.each<[string, object, string]>([
    ['no methods', { name: 'json' }, 'lacks encode, decode'],
    ['no name', { encode: () => new Uint8Array(1), decode: () => 0 }, 'must have a name'],
    [
      'a name with a space',
      { name: 'a b', encode: () => new Uint8Array(1), decode: () => 0 },
      'must have a name',
    ],
  ])('a serializer with %s is rejected with a specific message', (_, serializer, message) => {
    const errors = validationErrors({ clusterName: 'test', nodeName: 'a', transport, serializer });
    expect(errors).toEqual({ serializer: expect.stringContaining(message) });
  });

  test('passing gossip() as the consensus is rejected with a hint to use the gossip option', () => {
    const errors = validationErrors({ clusterName: 'test', nodeName: 'a', transport, consensus: gossip() });
    expect(errors).toEqual({ consensus: expect.stringContaining('pass gossip() as the gossip option') });
  });

  test('the constructor reports all invalid options in one error', () => {
    const errors = validationErrors({
      clusterName: 'two words',
      port: 70_000,
      host: '[::1]',
      discoveryIntervalMs: 0,
      heartbeatIntervalMs: 0.5,
      maxRetries: -1,
      joinAddresses: ['127.0.0.1:1', 'nowhere', { host: 'a', port: 0 }],
      metadata: { nested: {} },
      preset: 'slow',
      logger: { info: () => {} },
      hartbeat: 100,
    });
    expect(Object.keys(errors).sort()).toEqual([
      'clusterName',
      'discoveryIntervalMs',
      'hartbeat',
      'heartbeatIntervalMs',
      'host',
      'joinAddresses[1]',
      'joinAddresses[2]',
      'logger',
      'maxRetries',
      'metadata',
      'nodeName',
      'port',
      'preset',
      'transport',
    ]);
    expect(errors['nodeName']).toBe('is missing');
    expect(errors['hartbeat']).toBe('is not an option');
    expect(errors['logger']).toBe('lacks trace, debug, warn, error, child');
  });

  test.each([
    ['nodeId', ''],
    ['nodeName', 'x'.repeat(256)],
    ['transport', {}],
    ['discovery', {}],
    ['joinAddresses', 'a:1'],
    ['joinAddresses[0]', [7]],
    ['suspectTimeoutMs', Number.NaN],
    ['stallTimeoutMs', 0],
    ['retryDelayMs', Infinity],
    ['askTimeoutMs', -5],
    ['heartbeatIntervalMs', 60_001],
    ['metadata', []],
    ['metadata', { x: 'x'.repeat(5_000) }],
    ['remoting', [1]],
    ['runtime', {}],
    ['metrics', null],
    ['nodeName', '../..'],
    ['clusterName', '-'],
    ['nodeName', 'käse'],
    ['nodeName', 'a/b'],
    ['nodeName', 'a\n'],
    ['nodeName', null],
    ['host', '127.0.0.1:8081'],
    ['host', 'a@b'],
    ['host', 'a'.repeat(256)],
    ['host', ''],
    ['port', -1],
    ['port', 1.5],
    ['port', '8081'],
    ['port', Number.NaN],
    ['maxRetries', 0.5],
    ['maxRetries', Infinity],
    ['heartbeatIntervalMs', -500],
    ['heartbeatIntervalMs', Number.NaN],
    ['discoveryIntervalMs', 0.5],
    ['discoveryIntervalMs', '5000'],
    ['retryDelayMs', -1],
    ['askTimeoutMs', 0.5],
    ['metadata', { load: Number.NaN }],
    ['metadata', { load: Infinity }],
    ['interceptors', {}],
    ['interceptors[0]', [{}]],
    ['interceptors[0]', [() => {}]],
    ['interceptors[0]', [{ send: 'yes' }]],
    ['remoting', null],
  ])('an invalid %s is rejected: %j', (path, value) => {
    const key = path.replace(/\[.*/, '');
    expect(
      Object.keys(validationErrors({ clusterName: 'c', nodeName: 'n', transport, [key]: value })),
    ).toEqual([path]);
  });

  test('an incomplete runtime is rejected with the names of its missing methods', () => {
    const runtime = { ...systemRuntime(), loopDelay: undefined, asyncContext: undefined };
    expect(validationErrors({ clusterName: 'c', nodeName: 'n', transport, runtime })).toEqual({
      runtime: 'lacks loopDelay, asyncContext',
    });
  });

  test('each remoting limit is validated separately, and a misspelled one is rejected', () => {
    const remoting = {
      windowMaxFrames: 0,
      batchMaxBytes: 1.5,
      ackDelayMs: 0.5,
      requestsMax: 65_537,
      windowMaxByte: 1,
    };
    expect(Object.keys(validationErrors({ clusterName: 'c', nodeName: 'n', transport, remoting }))).toEqual([
      'remoting.windowMaxFrames',
      'remoting.batchMaxBytes',
      'remoting.requestsMax',
      'remoting.windowMaxByte',
    ]);
  });

  test.each<[string, string, Partial<ClusterConfig>]>([
    [
      'stallTimeoutMs',
      'must be at least suspectTimeoutMs, which is 9000, not 8000: a stalled node must get at least as much time as a disconnected one',
      { suspectTimeoutMs: 9_000, stallTimeoutMs: 8_000 },
    ],
    [
      'stallTimeoutMs',
      'must be at least suspectTimeoutMs, which is 6000 by default, not 5000: a stalled node must get at least as much time as a disconnected one',
      { heartbeatIntervalMs: 2_000, stallTimeoutMs: 5_000 },
    ],
    [
      'suspectTimeoutMs',
      'must be at least heartbeatIntervalMs, which is 500 by default, not 400: a suspect member needs time to send its next heartbeat',
      { suspectTimeoutMs: 400 },
    ],
    [
      'remoting.retransmitMinMs',
      'must be at most remoting.retransmitMaxMs, which is 5000 by default, not 6000',
      { remoting: { retransmitMinMs: 6_000 } },
    ],
    [
      'remoting.ackDelayMs',
      'must be below remoting.retransmitMinMs, which is 200 by default, not 200: otherwise every frame is retransmitted before it is acknowledged',
      { remoting: { ackDelayMs: 200 } },
    ],
    [
      'remoting.batchMaxBytes',
      'must be at most remoting.frameMaxBytes, which is 4000, not 5000',
      { remoting: { batchMaxBytes: 5_000, frameMaxBytes: 4_000 } },
    ],
  ])('a conflicting %s is rejected with "%s"', (path, message, changes) => {
    expect(validationErrors({ clusterName: 'c', nodeName: 'n', transport, ...changes })).toEqual({
      [path]: message,
    });
  });

  test('one error reports both invalid options and conflicts between valid options', () => {
    const changes = { suspectTimeoutMs: 9_000, stallTimeoutMs: 8_000, heartbeatIntervalMs: -1, port: -1 };
    const errors = validationErrors({ clusterName: 'c', nodeName: 'n', transport, ...changes });
    expect(Object.keys(errors).sort()).toEqual(['heartbeatIntervalMs', 'port', 'stallTimeoutMs']);
  });

  test('a preset can be combined with timeouts that are compatible with it', () => {
    const changes = { preset: 'fast', suspectTimeoutMs: 100, stallTimeoutMs: 100 };
    expect(validationErrors({ clusterName: 'c', nodeName: 'n', transport, ...changes })).toEqual({});
  });

  test('the error for invalid metadata names every invalid key', () => {
    const metadata = { zone: 'a', rack: {}, load: Number.NaN, up: true };
    expect(validationErrors({ clusterName: 'c', nodeName: 'n', transport, metadata })).toEqual({
      metadata: 'may only contain strings, finite numbers and booleans; invalid keys: rack, load',
    });
  });

  test('a validation error shows the given value in shortened form, and never the contents of an object', () => {
    const loop: { self?: unknown; secret: string } = { secret: 'hush' };
    loop.self = loop;
    const errors = validationErrors({
      clusterName: 'x y '.repeat(100),
      nodeName: Number.NaN,
      transport: loop,
      port: 8081n,
      preset: Symbol('odd'),
      metadata: undefined,
      joinAddresses: [null, loop],
    });
    expect(errors['nodeName']).toMatch(/, not NaN$/);
    expect(errors['port']).toMatch(/, not 8081n$/);
    expect(errors['transport']).toMatch(/, not an object$/);
    expect(errors['preset']).toMatch(/, not Symbol\(odd\)$/);
    expect(errors['clusterName']?.length).toBeLessThan(200);
    expect(JSON.stringify(errors)).not.toContain('hush');
    expect(errors['joinAddresses[0]']).toMatch(/host:port/);
  });

  test('a config that is not an object is rejected', () => {
    expect(validationErrors(undefined)).toHaveProperty('config');
    expect(validationErrors([])).toHaveProperty('config');
  });

  test('an option set to undefined is treated as omitted', () => {
    expect(validationErrors({ clusterName: 'c', nodeName: 'n', transport, port: undefined })).toEqual({});
  });
});
