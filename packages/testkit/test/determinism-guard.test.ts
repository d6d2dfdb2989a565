import { Script } from 'node:vm';
import { actor, ask, protocol, stream, tell } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { describe, expect, test } from 'vitest';
import { DeterminismGuard } from '../src/determinism-guard.ts';
import { simulate, type SimulateOptions, type Workload } from '../src/index.ts';

const originalGlobals = globals();
const Odd = protocol('odd', { tell: tell<void>(), ask: ask<void, void>(), stream: stream<void, number>() });

/** Calls of each non-deterministic global, by name. */
const nondeterministicCalls: Readonly<Record<string, () => unknown>> = {
  'Date.now': () => Date.now(),
  'performance.now': () => performance.now(),
  'Math.random': () => Math.random(),
  setTimeout: () => globalThis.setTimeout(() => {}, 1),
  setInterval: () => globalThis.setInterval(() => {}, 1),
  fetch: () => fetch('http://127.0.0.1:1/'),
};

const config = { discoveryIntervalMs: 500, heartbeatIntervalMs: 100 };
const base = { seed: 1, nodes: 2, durationMs: 16_000, faults: [], config } satisfies Partial<SimulateOptions>;

/**
 * Runs a simulation in which an actor on each node calls `reach` in the given kind of handler, and returns
 * the violations.
 */
async function runAndGetViolations(
  reach: () => unknown,
  call: 'tell' | 'ask' | 'stream' | 'start' | 'later',
) {
  const odd = actor(Odd, {
    on: {
      tell: () => void reach(),
      async ask() {
        await Promise.resolve();
        reach();
      },
      async *stream() {
        yield 1;
        yield Number(reach());
      },
    },
    onStart(ctx) {
      if (call === 'start') reach();
      if (call === 'later') ctx.after(100, () => void reach());
    },
  });
  const workload: Workload = async ({ cluster, nodeId, addressOf, started, runtime }) => {
    cluster.registerActor(odd, { name: 'odd' });
    await started;
    const other = cluster.ref(Odd, addressOf(nodeId === 'node-1' ? 'node-2' : 'node-1', 'odd'));
    runtime.after(1_000, () => {
      if (call === 'tell') other.tell.tell();
      if (call === 'ask') other.ask.ask().catch(() => {});
      if (call !== 'stream') return;
      void (async () => {
        for await (const _ of other.stream.stream());
      })().catch(() => {});
    });
  };
  const { violations } = await simulate({ ...base, workload, onViolation: 'return' });
  return violations;
}

describe('the determinism guard', () => {
  test.each(Object.entries(nondeterministicCalls))(
    'an actor that calls %s causes a violation that names the line',
    async (name, reach) => {
      const violations = await runAndGetViolations(reach, 'tell');
      expect(violations).toHaveLength(1);
      expect(violations[0]?.promise).toBe('seeded');
      expect(violations[0]?.text.startsWith(`${name} is not deterministic`)).toBe(true);
      expect(violations[0]?.text).toMatch(/guard\.test\.ts:\d+:\d+\. Use /);
    },
  );

  test.each(['ask', 'stream', 'start', 'later'] as const)(
    'a non-deterministic call is detected in asynchronous actor code (%s)',
    async (call) => {
      const violations = await runAndGetViolations(() => Math.random(), call);
      expect(violations.map(({ promise }) => promise)).toEqual(['seeded']);
    },
  );

  test('non-deterministic calls inside a library in node_modules are allowed', async () => {
    const filename = '/app/node_modules/library/index.js';
    const library = new Script('() => Date.now()', { filename }).runInThisContext() as () => number;
    expect(await runAndGetViolations(library, 'tell')).toEqual([]);
  });

  test('a non-deterministic call made through a built-in function is detected', async () => {
    const violations = await runAndGetViolations(() => [1].map(Math.random), 'tell');
    expect(violations[0]?.text).toMatch(/^Math\.random .*guard\.test\.ts/);
  });

  test('creating a Date from a fixed timestamp is allowed', async () => {
    expect(await runAndGetViolations(() => new Date(7), 'tell')).toEqual([]);
  });
});

test('the determinism guard also covers workload code outside actors', async () => {
  const workload: Workload = ({ runtime }) => {
    runtime.after(500, () => void Date.now());
  };
  await expect(simulate({ ...base, workload })).rejects.toThrow(/Date\.now is not deterministic/);
});

test('a determinism guard stays active after a concurrent guard has ended', async () => {
  const guard = new DeterminismGuard(() => {});
  const within = guard.guardRuntime(new Simulation({ seed: 1 }).runtime('a'));
  const reach = (): number => within(() => Date.now());
  await guard.runGuarded(async () => {
    await new DeterminismGuard(() => {}).runGuarded(() => Promise.resolve());
    expect(reach).toThrow(expect.objectContaining({ code: 'ACTOR_NOT_DETERMINISTIC', outcome: 'none' }));
  });
  expect(reach()).toBeGreaterThan(0);
});

test('the determinism guard does not affect the check callback, unrelated code, or code after the run', async () => {
  let inCheck = 0;
  const workload: Workload = () => {};
  const check = (): void => {
    inCheck = Date.now();
  };
  // Run two simulations concurrently, to check that the first one to end doesn't disturb the other.
  const running = Promise.all([
    simulate({ ...base, workload, check }),
    simulate({ ...base, durationMs: 20_000, seed: 2, workload }),
  ]);
  await new Promise((resolve) => setImmediate(resolve));
  expect(Math.random()).toBeLessThan(1);
  await running;
  expect(inCheck).toBeGreaterThan(0);
  await simulate({ ...base, workload, check: () => Promise.reject(new Error('no')) }).catch(() => {});
  expect(globals().every((each, index) => each === originalGlobals[index])).toBe(true);
});

function globals(): readonly unknown[] {
  const of = (owner: object, key: string): unknown => Reflect.get(owner, key);
  return [
    of(Date, 'now'),
    of(performance, 'now'),
    of(Math, 'random'),
    ...['setTimeout', 'setInterval', 'fetch'].map((key) => of(globalThis, key)),
  ];
}
