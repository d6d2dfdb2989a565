import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { actor, type Actor, type Logger, pool, silentLogger } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { build, bundle, bundleCommonJs } from './build-modules.ts';
import { failure, newSystem, worker, workerUrl } from './thread-fixture.ts';

/** Runs a script to completion and returns its output. */
async function run(url: string, ...args: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(process.execPath, [...args, fileURLToPath(url)], {
    timeout: 100_000,
  });
  return stdout.trim();
}

const asked = (work: Actor, name: string): Promise<unknown> => {
  const ref = newSystem().spawn(pool(work, { threads: 2, policy: 'round-robin' }));
  return failure(
    (ref.ask as unknown as Record<string, () => Promise<unknown>>)[name]?.() ?? Promise.resolve(),
  );
};

describe('a module that a thread cannot load', () => {
  test('an ask reports the module and its exports if the module does not export the actor', async () => {
    const url = await build('forgotten');
    const { held } = (await import(url)) as typeof import('./modules/forgotten.ts');
    const error = await asked(held[0] as unknown as Actor, 'go');
    expect(error).toMatchObject({
      code: 'ACTOR_TERMINATED',
      message: expect.stringContaining(
        `The actor in ${url} can't run in a worker thread: it exports no actor of "forgotten" that sets \`module\`; its exports are: Forgotten, held.`,
      ) as string,
      cause: { code: 'ACTOR_CONFIG_INVALID', details: { path: 'module', module: url } },
    });
  });

  test.each([
    ['has a syntax error', 'export const = 5;', /SyntaxError/],
    ['imports a missing file', "import './nowhere.js';", /nowhere\.js/],
    ['throws', 'throw new Error("no database")', /no database/],
  ])("an ask reports the module and the cause if a thread's module %s", async (_, source, why) => {
    const url = workerUrl.replace('worker.js', `broken-${source.length}.js`);
    await writeFile(fileURLToPath(url), source);
    const { protocol, definition } = worker;
    const error = (await asked(
      actor(protocol, { ...definition, module: url }) as unknown as Actor,
      'notes',
    )) as Error;
    expect(error.message).toContain(url);
    expect(error.message).toMatch(why);
  });
});

test('pool() rejects an actor for threads that has no module', () => {
  const { module: _, ...definition } = worker.definition;
  expect(() => pool(actor(worker.protocol, definition), { threads: 1, policy: 'random' })).toThrow(
    "Add `module: import.meta.url` to the actor's definition.",
  );
});

test('a thread pool whose actor is defined in the entry point is rejected with instructions', async () => {
  expect(await run(await build('one-file'))).toMatch(
    /it is the application's entry point.*Move the actor to a module of its own/,
  );
});

test.each([
  ['one file', ['idle'], 'Move the actor to a module of its own'],
  ['several files', ['idle', 'worker'], 'treat @actor/core as external'],
])(
  'an application that is bundled with this package into %s gets instructions for using threads',
  async (_, names, what) => {
    const url = await bundle(...names);
    expect(await failure(run(url))).toMatchObject({ message: expect.stringContaining(what) as string });
  },
);

test('idle threads do not keep the process alive', async () => {
  expect(await run(await build('idle', 'worker'))).toBe('3');
});

test('a TypeScript module runs in a thread if Node.js can load it, and otherwise in the main thread', async () => {
  const warnings: string[] = [];
  const warn = (_: unknown, text?: string): void => void warnings.push(text ?? '');
  const logger: Logger = { ...silentLogger, warn, child: () => logger };
  const module = new URL('modules/worker.ts', import.meta.url).href;
  const typed = actor(worker.protocol, { ...worker.definition, module });
  const ref = newSystem({ logger }).spawn(pool(typed, { threads: 1, policy: 'random' }), { args: 'x' });
  expect(await ref.ask.add({ a: 1, b: 2 })).toBe(3);
  const isRead = Boolean(Reflect.get(process.features, 'typescript'));
  expect(warnings.filter((text) => text.startsWith("worker threads can't load"))).toHaveLength(
    isRead ? 0 : 1,
  );
});

test('a CommonJS bundle runs ordinary actors, and explains why it cannot start threads', async () => {
  const [answer, why] = (await run(await bundleCommonJs('common-js'))).split('\n');
  expect(answer).toBe('hello');
  expect(why).toContain('CommonJS bundle');
});
