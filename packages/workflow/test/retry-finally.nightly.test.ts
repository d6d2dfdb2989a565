// After `retry()`, a step in a `finally` block is only reused if it belongs to the execution of the `try` statement that failed.

import { describe, expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { forEachCollectingErrors, type Step, stuckRun } from './stuck-run.ts';
import { Job, World } from './world.ts';

type Action = () => Promise<unknown>;
type Each = (name: string) => Promise<unknown>;

const nothing = (): Promise<void> => Promise.resolve();

const forEachByReduce = (items: string[], each: Each): Promise<unknown> =>
  items.reduce<Promise<unknown>>((last, item) => last.then(() => each(item)), nothing());

async function withCleanup(body: Action, cleanup: Action): Promise<void> {
  try {
    await body();
  } finally {
    await cleanup();
  }
}

describe.each<[string, (items: string[], each: Each) => Promise<unknown>]>([
  ['a loop', forEachCollectingErrors],
  [
    'reduce',
    async (items, each) => {
      const errors: unknown[] = [];
      await forEachByReduce(items, (item) => each(item).catch((error: unknown) => errors.push(error)));
      if (errors.length > 0) throw errors[0];
    },
  ],
])('when the function iterates with %s', (_, forEach) => {
  test.each<[string, (check: Action, pay: Action) => Promise<void>]>([
    [
      'depends on a flag',
      async (check, pay) => {
        let isChecked = false;
        try {
          await check();
          isChecked = true;
        } finally {
          if (isChecked) await pay();
        }
      },
    ],
    [
      'is mapped over a list',
      async (check, pay) => {
        const due: Action[] = [];
        try {
          await check();
          due.push(pay);
        } finally {
          await Promise.all(due.map((one) => one()));
        }
      },
    ],
    [
      'is called through a variable',
      async (check, pay) => {
        let finish: Action = nothing;
        try {
          await check();
          finish = pay;
        } finally {
          await finish();
        }
      },
    ],
    [
      'belongs to a second call of the same helper',
      async (check, pay) => {
        await withCleanup(check, nothing);
        await withCleanup(nothing, pay);
      },
    ],
  ])(
    "retry() never gives one loop item another item's result when the step is in a finally block and %s",
    async (_name, each) => {
      const paid = new Set<string>();
      const run = await stuckRun((step) =>
        forEach(['ann', 'bob'], (name) =>
          each(
            () => (name === 'ann' ? step('!check') : nothing()),
            () => step('pay', `pay ${name}`).then(() => paid.add(name)),
          ),
        ),
      );
      expect([await run.retry(), paid.has('ann')]).toEqual(['WORKFLOW_CHANGED', false]);
    },
  );
});

test("retry() never gives one loop item another item's result when a helper's finally block runs the step as a callback", async () => {
  const paid = new Set<string>();
  const run = await stuckRun(async (step) => {
    const check = () => step('!check');
    let cleanup: Action = nothing;
    await forEachCollectingErrors(['ann', 'bob'], (name) => {
      const pay = () => step('pay', `pay ${name}`).then(() => paid.add(name));
      cleanup = name === 'ann' ? nothing : pay;
      const body = () => check().then(() => (cleanup = pay));
      return withCleanup(name === 'ann' ? body : nothing, () => cleanup());
    });
  });
  expect([await run.retry(), paid.has('ann')]).toEqual(['WORKFLOW_CHANGED', false]);
});

test("retry() never gives one loop item another item's result when a finally block runs the step conditionally", async () => {
  const paid = new Set<string>();
  const run = await stuckRun((step, own, argumentsOf) => {
    async function payIfChecked(name: string, check: Action): Promise<void> {
      let isChecked = false;
      try {
        await check();
        isChecked = true;
      } finally {
        if (isChecked) await own.step(...argumentsOf('pay', `pay ${name}`)).then(() => paid.add(name));
      }
    }
    return forEachCollectingErrors(['ann', 'bob'], (name) =>
      payIfChecked(name, name === 'ann' ? () => step('!check') : nothing),
    );
  });
  expect([await run.retry(), paid.has('ann')]).toEqual(['WORKFLOW_CHANGED', false]);
});

async function forEachByRecursion([first, ...rest]: string[], each: Each): Promise<void> {
  if (first === undefined) return;
  await each(first);
  return forEachByRecursion(rest, each);
}

test.each([
  ['reduce', forEachByReduce],
  ['recursion', forEachByRecursion],
])(
  "retry() does not mistake one lock's release step for another's when a finally block releases locks using %s",
  async (_, forEach) => {
    const released = new Set<string>();
    const run = await stuckRun(async (step: Step) => {
      const held: string[] = [];
      try {
        await step('lock a');
        held.unshift('a');
        await step('!lock b');
        held.unshift('b');
      } finally {
        await forEach(held, (name) => step('release', `release ${name}`).then(() => released.add(name)));
      }
    });
    expect([await run.retry(), released.has('b')]).toEqual(['WORKFLOW_CHANGED', false]);
  },
);

test('a workflow function with a loop in its try block and a conditional step in its finally block finishes after a retry', async () => {
  const world = new World();
  let [isDown, releases] = [true, 0];
  const code = workflow(Job, async (run) => {
    const lock = await run.step('lock', () => 'lock-1');
    const ship = () => (isDown ? Promise.reject(new Error('down')) : undefined);
    try {
      for (const item of ['a', 'b']) await run.step(`ship ${item}`, ship, { retry: { max: 0 } });
    } finally {
      if (lock !== '') await run.step('release', () => (releases += 1));
    }
  });
  const one = (await world.node('a', code)).get('1');
  await expect(world.settle(one.run(''))).rejects.toMatchObject({ code: 'WORKFLOW_STUCK' });
  isDown = false;
  await world.settle(one.retry());
  await world.settle(one.result());
  expect(releases).toBe(1);
});

/** Runs a generator as an async function, as code that was compiled for ES2016 does. */
function runAsync(generator: Generator<Promise<unknown>, void>): Promise<void> {
  const resume = ({ done, value }: IteratorResult<Promise<unknown>, void>): Promise<void> =>
    done === true
      ? nothing()
      : value.then(
          () => resume(generator.next()),
          (error: unknown) => resume(generator.throw(error)),
        );
  return resume(generator.next());
}

test("retry() never gives one loop item another item's result when the step is in a generator's finally block", async () => {
  function* withGeneratorCleanup(body: Action, cleanup: Action): Generator<Promise<unknown>, void> {
    try {
      yield body();
    } finally {
      yield cleanup();
    }
  }
  const paid = new Set<string>();
  const run = await stuckRun((step) => {
    const check = () => step('!check');
    function* handle(name: string): Generator<Promise<unknown>, void> {
      const pay = () => step('pay', `pay ${name}`).then(() => paid.add(name));
      yield runAsync(withGeneratorCleanup(name === 'ann' ? check : nothing, nothing));
      yield runAsync(withGeneratorCleanup(nothing, pay));
    }
    return forEachCollectingErrors(['ann', 'bob'], (name) => runAsync(handle(name)));
  });
  expect([await run.retry(), paid.has('ann')]).toEqual(['WORKFLOW_CHANGED', false]);
});
