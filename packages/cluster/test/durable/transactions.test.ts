// Tests the rule of durable(): a handler that returns is stored, and one that throws has done nothing.

import {
  actor,
  ask,
  type Interceptor,
  message,
  protocol,
  refuse,
  reliable,
  topic,
  withHeaders,
} from '@actor/core';
import { describe, expect, test } from 'vitest';
import { Box, type Context, Log, open } from './harness.ts';

const News = topic<string>('news');

async function openWithEverything() {
  const box = await open();
  const { cluster, seen } = box;
  void (async () => {
    for await (const value of cluster.subscribe(News)) seen.notes.push(value);
  })();
  const doEverything = (ctx: Context): void => {
    ctx.state.list.push('changed');
    ctx.collection(Log).append('item');
    ctx.outbox(Box, 'x').tell.add(1);
    ctx.remind('later', { afterMs: 100 }, message('add', 10));
    ctx.after(100, message('add', 100));
    box.witness.tell.note('tell');
    ctx.publish(News, 'published');
    ctx.afterCommit(() => seen.notes.push('callback'));
  };
  const effects = async () => [await box.stored(), await box.items(), seen.notes.map(String).toSorted()];
  return { ...box, doEverything, effects };
}

const everything = [{ n: 111, list: ['changed'] }, ['item'], ['callback', 'published', 'tell']];
const nothing = [{ n: 0, list: [] }, [], []];
type Opened = Awaited<ReturnType<typeof open>>;

const arrivals: Record<string, (box: Opened, body: (ctx: Context) => void) => Promise<unknown>> = {
  'an ask': (box, body) => box.call(body),
  'an async ask': (box, body) => box.callAsync((ctx) => box.pause(5).then(() => body(ctx))),
  'a tell': async (box, body) => box.boxes.get('x').tell.run(box.register(body)),
  'a reliable tell': (box, body) => reliable(box.boxes.get('x')).tell.run(box.register(body)),
  'an outbox message': (box, body) =>
    box.call((ctx) => ctx.outbox(Box, 'x').tell.run(box.register(body)), 'y'),
  'a reminder': (box, body) => box.boxes.remind('x', 'r', { afterMs: 1 }, message('run', box.register(body))),
  'a timer': (box, body) => box.call((ctx) => void ctx.after(1, message('run', box.register(body)))),
};

describe.each(Object.entries(arrivals))('a handler of %s', (_, send) => {
  test('has every effect once if it returns', async () => {
    const box = await openWithEverything();
    await box.all(send(box, box.doEverything));
    expect(await box.effects()).toEqual(everything);
  });

  test.each([
    ['throws', new Error('a bug')],
    ['refuses', refuse(Box, 'no', {})],
  ])('has no effect if it %s', async (_name, error) => {
    const box = await openWithEverything();
    let runs = 0;
    await box.all(
      send(box, (ctx) => {
        runs += 1;
        box.doEverything(ctx);
        throw error;
      }),
    );
    expect(await box.effects()).toEqual(nothing);
    expect(runs).toBeGreaterThan(0);
  });
});

test('everything that a handler does is one write, which ends before the reply and the outputs', async () => {
  const { call, settle, control, simulation, seen, doEverything } = await openWithEverything();
  const reply = call(doEverything).then(() => seen.notes.push('reply'));
  await simulation.runUntil(() => control.writes.length > 0, { what: 'the write starts' });
  await simulation.advance(9);
  expect([control.writes, seen.notes]).toEqual([['save x'], []]);
  await settle(reply);
  expect(seen.notes).toContain('callback');
});

test('a caller that times out leaves no half of a change', async () => {
  const { callAsync, all, act, stored, pause, warnings } = await open();
  const debitAndWait = async (ctx: Context): Promise<void> => {
    const { signal } = ctx;
    ctx.state.n -= 30;
    await pause(500);
    signal.throwIfAborted();
  };
  const [error] = await all(callAsync(debitAndWait, 'x', { timeoutMs: 100 }));
  await act((ctx) => (ctx.state.n += 1));
  expect([error.code, (await stored()).n, warnings]).toEqual(['ACTOR_ASK_TIMEOUT', 1, []]);
});

test('an error is logged and returned, and restarts nothing', async () => {
  const { call, all, act, seen, warnings } = await open();
  await act((ctx) => (ctx.state.n = 1));
  const [error] = await all(call(() => JSON.parse('{')));
  expect(error).toMatchObject({ code: 'ACTOR_REMOTE', details: { remote: { name: 'SyntaxError' } } });
  expect(warnings).toMatchObject([{ message: 'actor failed', err: expect.any(SyntaxError) }]);
  expect([await act((ctx) => ctx.state.n), seen.starts]).toEqual([1, 1]);
});

test('a handler that changes nothing writes nothing and creates no entity', async () => {
  const { act, boxes, settle, control, register, simulation, store } = await open();
  await act((ctx) => (ctx.state.n = 0));
  await simulation.advance(1_000);
  await act((ctx) => (ctx.forget('none'), ctx.deleteAfter(null), ctx.collection(Log).delete('none')));
  await settle(reliable(boxes.get('x')).tell.add(0));
  expect(control.writes).toEqual([]);
  const refusing = register(() => {
    throw refuse(Box, 'no', {});
  });
  await act((ctx) => (ctx.outbox(Box, 'x').tell.add(0), ctx.outbox(Box, 'x').tell.run(refusing)), 'sender');
  await simulation.advance(20_000);
  expect((await settle(boxes.find())).items.map(({ id }) => id)).toEqual(['sender']);
  expect((await store.read?.('box/x'))?.value).toBeUndefined();
});

test('a reliable tell that changed nothing is still recognized after a reload', async () => {
  const { act, boxes, settle, register, stored } = await open();
  await act((ctx) => (ctx.state.n = 1));
  const addIfEven = register((ctx) => ctx.state.n % 2 === 0 && ctx.state.list.push('added'));
  const send = () => settle(reliable(boxes.get('x')).tell.run(addIfEven, { key: 'k' }));
  await send();
  await stored();
  await act((ctx) => (ctx.state.n = 2));
  await send();
  expect(await stored()).toEqual({ n: 2, list: [] });
});

test('a refused outbox message returns to its sender, and later messages go on', async () => {
  const { act, register, stored, seen } = await open();
  await act((ctx) => (ctx.state.n = 1));
  const refusing = register((ctx) => {
    ctx.state.list.push('a');
    throw refuse(Box, 'no', { seen: ctx.state.list });
  });
  await act((ctx) => {
    ctx.outbox(Box, 'x').tell.run(refusing, { onFailure: 'failed' });
    ctx.outbox(Box, 'x').tell.add(2);
  }, 'sender');
  expect(await stored()).toEqual({ n: 3, list: [] });
  const failure = { reason: 'refused', name: 'no', details: { seen: ['a'] } };
  expect(seen.failures).toEqual([{ to: 'x', payload: refusing, failure }]);
});

test("an outbox message that throws is retried before its sender's later ones", async () => {
  const { act, register, stored, simulation } = await open();
  let failures = 2;
  const push = (n: number) =>
    register((ctx) => {
      ctx.state.list.push(n);
      if (n === 2 && failures-- > 0) throw new Error('not yet');
    });
  await act((ctx) => [1, 2, 3].forEach((n) => ctx.outbox(Box, 'x').tell.run(push(n))), 'sender');
  await simulation.advance(30_000);
  expect((await stored()).list).toEqual([1, 2, 3]);
});

describe('deletion and expiry', () => {
  test('a deletion keeps its place among the calls, and still sends its messages', async () => {
    const { call, all, stored, items } = await open();
    const results = await all(
      call((ctx) => (ctx.collection(Log).append(1), (ctx.state.n += 1))),
      call((ctx) => (ctx.outbox(Box, 'heir').tell.add(ctx.state.n), ctx.delete(), 'deleted')),
      call((ctx) => (ctx.state.n += 5)),
    );
    expect(results).toEqual([1, 'deleted', 5]);
    expect([(await stored()).n, (await stored('heir')).n, await items()]).toEqual([5, 1, []]);
  });

  test('a deletion is rolled back by a refusal', async () => {
    const { call, all, act, stored } = await open();
    await act((ctx) => (ctx.state.n = 1));
    await all(
      call((ctx) => {
        ctx.delete();
        throw refuse(Box, 'no', {});
      }),
    );
    expect((await stored()).n).toBe(1);
  });

  test('delete(id) waits for the calls before it', async () => {
    const { call, all, act, boxes, stored } = await open();
    await act((ctx) => ctx.state.n);
    const results = await all(
      call((ctx) => (ctx.state.n += 1)),
      boxes.delete('x'),
      call((ctx) => (ctx.state.n += 5)),
    );
    expect([results, (await stored()).n]).toEqual([[1, undefined, 5], 5]);
  });

  test('the last expiry that a stored handler has set counts', async () => {
    const { call, all, actAsync, stored, simulation } = await open();
    const [, , nowMs] = await all(
      call((ctx) => ((ctx.state.n = 1), ctx.deleteAfter(1_000))),
      call((ctx) => ctx.deleteAfter(undefined as never)),
      call((ctx) => (ctx.deleteAt(ctx.now() + 60_000), ctx.now())),
      call((ctx) => (ctx.deleteAfter(null), JSON.parse('{'))),
    );
    expect(await actAsync((ctx) => ctx.expiresAt())).toBe(Math.ceil(nowMs + 60_000));
    expect((await stored()).n).toBe(1);
    await simulation.advance(60_000);
    expect((await stored()).n).toBe(0);
  });

  test('a reminder that an unwritten handler has cancelled is not delivered', async () => {
    const { act, call, all, simulation, stored } = await open();
    await act((ctx) => ctx.remind('r', { afterMs: 100 }, message('add', 1)));
    await simulation.advance(85);
    await all(call((ctx) => ctx.forget('r')));
    expect((await stored()).n).toBe(0);
  });

  test('a reminder can set itself again', async () => {
    const { act, register, stored } = await open();
    const again: number = register((ctx: Context) => {
      if ((ctx.state.n += 1) < 3) ctx.remind('r', { afterMs: 100 }, message('run', again));
    });
    await act((ctx) => ctx.remind('r', { afterMs: 100 }, message('run', again)));
    expect((await stored()).n).toBe(3);
  });
});

describe('work after the commit', () => {
  test('reads the state that its own handler left, although later handlers have run', async () => {
    const { call, all, seen } = await open();
    const add = (ctx: Context): void => {
      ctx.state.n += 1;
      ctx.afterCommit(() => seen.notes.push(ctx.state.n));
    };
    await all(call(add), call(add), call(add));
    expect(seen.notes).toEqual([1, 2, 3]);
  });

  test('keeps the entity active, and reports back with a message that has the headers', async () => {
    const { boxes, register, settle, pause, stored, seen, simulation } = await open();
    const report = register((ctx: Context) => ctx.state.list.push(ctx.headers?.['trace']));
    const start = register((ctx: Context) =>
      ctx.afterCommit(async () => {
        await pause(15_000);
        await ctx.self.ask.act(report);
      }),
    );
    await settle(withHeaders(boxes.get('x'), { trace: 't1' }).ask.act(start));
    await simulation.advance(16_000);
    expect([seen.starts, (await stored()).list]).toEqual([1, ['t1']]);
  });

  test('logs its errors, which include a change of the state, and the caller gets its reply', async () => {
    const { act, warnings, pause, simulation } = await open();
    const reply = await act((ctx) => {
      ctx.afterCommit(() => (ctx.state.n = 1));
      ctx.afterCommit(() => pause(1).then(() => (ctx.state.n = 2)));
      return 'ok';
    });
    await simulation.advance(10);
    const ended = { err: { message: expect.stringContaining('The handler has ended') } };
    expect(reply).toBe('ok');
    expect(warnings).toMatchObject([ended, ended]);
  });

  test('logs a repeated error once for each handler', async () => {
    const { call, callAsync, all, warnings } = await open();
    const fail = (ctx: Context): void => ctx.afterCommit(() => JSON.parse('{'));
    await all(call(fail), call(fail), callAsync(fail));
    expect(warnings).toMatchObject([{ method: 'act' }, { method: 'actAsync' }]);
  });

  test('a timer that is cancelled before the commit never fires', async () => {
    const { act, stored } = await open();
    await act((ctx) => ctx.every(10, message('add', 1)).cancel());
    expect((await stored()).n).toBe(0);
  });

  test('the cancellation of a timer is rolled back, or takes effect before the next message', async () => {
    const { act, call, all, stored } = await open();
    let timers: { cancel(): void }[] = [];
    await act((ctx) => void (timers = [ctx.after(5, message('add', 1)), ctx.after(5, message('add', 10))]));
    await all(
      call(() => (timers[0]!.cancel(), JSON.parse('{'))),
      call((ctx) => (timers[1]!.cancel(), ctx.state.list.push('written after the timer is due'))),
    );
    expect((await stored()).n).toBe(1);
  });

  test('a tell from code that outlives its handler is sent only if that handler is stored', async () => {
    const { callAsync, all, pause, witness, simulation, seen, warnings } = await open();
    const tellLater = (note: string): void => void pause(1).then(() => witness.tell.note(note));
    await all(
      callAsync((ctx) => ((ctx.state.n += 1), tellLater('stored'))),
      callAsync(() => (tellLater('rolled back'), Promise.reject(refuse(Box, 'no', {})))),
    );
    await simulation.advance(100);
    expect(seen.notes).toEqual(['stored']);
    expect(warnings).toMatchObject([{ message: expect.stringContaining('dropped a message') }]);
  });

  test('a reminder that a handler sets and a later one cancels in the same write is not stored', async () => {
    const { act, call, all, stored } = await open();
    await act((ctx) => ctx.remind('first', { afterMs: 1 }, message('add', 1)));
    await all(
      call((ctx) => ctx.remind('r', { afterMs: 100 }, message('add', 10))),
      call((ctx) => ctx.forget('r')),
    );
    expect((await stored()).n).toBe(1);
  });

  test('no handler runs in an activation that an unwritten handler has stopped', async () => {
    const { call, all, seen } = await open();
    const results = await all(
      call((ctx) => (ctx.stop(), (ctx.state.n += 1))),
      call((ctx) => [ctx.state.n, seen.starts]),
    );
    expect(results).toEqual([1, [1, 2]]);
  });

  test('a child stops if its transaction is rolled back, and onTerminated is a transaction', async () => {
    const { callAsync, all, act, actAsync, stored, simulation } = await open({
      definition: { onTerminated: (ctx) => void ctx.state.list.push('terminated') },
    });
    const child = actor(protocol('child', { ping: ask() }), { on: { ping() {} } });
    const spawn = (ctx: Context) => ctx.watch((ctx.local.child = ctx.spawn(child, { name: 'only' })));
    await all(callAsync((ctx) => (spawn(ctx), JSON.parse('{'))));
    await simulation.advance(10);
    // The name is free again.
    await actAsync(spawn);
    await act((ctx) => ctx.stop(ctx.local.child));
    expect((await stored()).list).toEqual(['terminated']);
  });
});

describe('hooks', () => {
  test('onStart is stored before the first message', async () => {
    const { act, control } = await open({ definition: { onStart: (ctx) => void (ctx.state.n += 1) } });
    expect(await act((ctx) => [ctx.state.n, [...control.writes]])).toEqual([1, ['save x']]);
  });

  test('an onStart that throws stores nothing and fails the waiting call, and the next call tries again', async () => {
    let failures = 1;
    const onStart = (ctx: Context): void => {
      ctx.state.n += 1;
      if (failures-- > 0) throw new Error('not ready');
    };
    const { call, all, act } = await open({ definition: { onStart } });
    const [error] = await all(call((ctx) => ctx.state.n));
    expect(error.message).toContain('not ready');
    expect(await act((ctx) => ctx.state.n)).toBe(1);
  });

  test("onStop runs after the last write, reads the state, and can't change it", async () => {
    const stops: unknown[] = [];
    const { call, all, cluster, simulation, control, warnings } = await open({
      definition: {
        onStop(ctx) {
          stops.push(ctx.state.n);
          (ctx.state as { n: number }).n = 0;
        },
      },
    });
    const reply = call((ctx) => (ctx.state.n += 1));
    await simulation.runUntil(() => control.writes.length > 0, { what: 'the write starts' });
    expect([await all(reply, cluster.stop()), stops]).toEqual([[1, undefined], [1]]);
    expect(warnings).toMatchObject([{ err: { message: expect.stringContaining("can't change the state") } }]);
  });

  test('a handler that is abandoned at a stop stores nothing, even if it goes on', async () => {
    const { callAsync, all, cluster, simulation, pause, control } = await open();
    const reply = callAsync(async (ctx) => ((ctx.state.n = 1), pause(60_000)));
    await simulation.advance(10);
    const [error] = await all(reply, cluster.stop());
    await simulation.advance(120_000);
    expect([error.outcome, control.writes]).toEqual(['unknown', []]);
  });
});

describe('interceptors', () => {
  test("those of a tell run inside its handler, where they can read the handler's context", async () => {
    let tenant = 'none';
    const send: Interceptor['send'] = (sent, next) => next({ ...sent.headers, tenant });
    const { act, boxes, register, stored } = await open({ config: { interceptors: [{ send }] } });
    const note = register((ctx: Context) => ctx.state.list.push(ctx.headers));
    await act((ctx) => {
      tenant = 't1';
      withHeaders(boxes.get('x'), { own: 'yes' }).tell.run(note);
      tenant = 'none';
      ctx.state.n += 1;
    });
    expect((await stored()).list).toEqual([{ own: 'yes', tenant: 't1' }]);
  });

  test('a retry starts from the state before the failed attempt', async () => {
    const handle = (_: unknown, next: () => unknown): unknown => {
      try {
        return next();
      } catch {
        return next();
      }
    };
    const { act, stored, items } = await open({ definition: { interceptors: [{ handle }] } });
    let failures = 1;
    await act((ctx) => {
      ctx.collection(Log).append((ctx.state.n += 1));
      if (failures-- > 0) throw new Error('once');
    });
    expect([(await stored()).n, await items()]).toEqual([1, [1]]);
  });

  test('one that throws after the handler has returned rolls it back', async () => {
    const handle = async (_: unknown, next: () => unknown): Promise<unknown> => {
      const result = await next();
      if (result === 'forbidden') throw new Error('denied');
      return result;
    };
    const { call, all, stored, seen, witness } = await open({ definition: { interceptors: [{ handle }] } });
    await all(call((ctx) => ((ctx.state.n = 1), witness.tell.note(1), 'forbidden')));
    expect([(await stored()).n, seen.notes]).toEqual([0, []]);
  });
});
