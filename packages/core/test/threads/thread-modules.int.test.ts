// @module-tag long

import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { actor, type Actor, type Logger, pool, silentLogger } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { build, bundle, bundleCommonJs } from './built.ts';
import { failure, newSystem, worker, workerUrl } from './world.ts';

/** What the program prints, run to its end. */
async function run(url: string, ...args: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(process.execPath, [...args, fileURLToPath(url)], {
    timeout: 50_000,
  });
  return stdout.trim();
}

const asked = (work: Actor, name: string): Promise<unknown> => {
  const ref = newSystem().spawn(pool(work, { threads: 2, policy: 'round-robin' }));
  return failure(
    (ref.ask as unknown as Record<string, () => Promise<unknown>>)[name]?.() ?? Promise.resolve(),
  );
};

describe('a module that a thread can not load is told to whoever asks, with its name', () => {
  test('when it does not export the actor', async () => {
    const url = await build('forgotten');
    const { held } = (await import(url)) as typeof import('./modules/forgotten.ts');
    const error = await asked(held[0] as unknown as Actor, 'go');
    expect(error).toMatchObject({
      code: 'ACTOR_TERMINATED',
      message: expect.stringContaining(
        `No thread can run the actor of ${url}: it exports no actor of "forgotten" that has its \`module\`, but Forgotten, held.`,
      ) as string,
      cause: { code: 'ACTOR_CONFIG_INVALID', details: { path: 'module', module: url } },
    });
  });

  test.each([
    ['has a wrong syntax', 'export const = 5;', /SyntaxError/],
    ['imports what is not there', "import './nowhere.js';", /nowhere\.js/],
    ['throws', 'throw new Error("no database")', /no database/],
  ])('when it %s', async (_, source, why) => {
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

test('an actor without its module is refused where the pool is made', () => {
  const { module: _, ...definition } = worker.definition;
  expect(() => pool(actor(worker.protocol, definition), { threads: 1, policy: 'random' })).toThrow(
    'Write `module: import.meta.url` beside its `on`.',
  );
});

test('a program in one file is refused, and told what to do', async () => {
  expect(await run(await build('one-file'))).toMatch(
    /it is the program itself.*Move the actor to a module of its own/,
  );
});

test.each([
  ['one file', ['idle'], 'Move the actor to a module of its own'],
  ['several files', ['idle', 'worker'], 'leave @actor/core out of the bundle'],
])('a program that was bundled with this package into %s is told what to do', async (_, names, what) => {
  const url = await bundle(...names);
  expect(await failure(run(url))).toMatchObject({ message: expect.stringContaining(what) as string });
});

test('idle threads keep no process', async () => {
  expect(await run(await build('idle', 'worker'))).toBe('3');
});

test('a module in TypeScript runs in a thread where Node.js reads it, and otherwise here', async () => {
  const warnings: string[] = [];
  const warn = (_: unknown, text?: string): void => void warnings.push(text ?? '');
  const logger: Logger = { ...silentLogger, warn, child: () => logger };
  const module = new URL('modules/worker.ts', import.meta.url).href;
  const typed = actor(worker.protocol, { ...worker.definition, module });
  const ref = newSystem({ logger }).spawn(pool(typed, { threads: 1, policy: 'random' }), { args: 'x' });
  expect(await ref.ask.add({ a: 1, b: 2 })).toBe(3);
  const isRead = Boolean(Reflect.get(process.features, 'typescript'));
  expect(warnings.filter((text) => text.startsWith('no threads'))).toHaveLength(isRead ? 0 : 1);
});

test('a program that is bundled as CommonJS runs, and is told why it has no threads', async () => {
  const [answer, why] = (await run(await bundleCommonJs('common-js'))).split('\n');
  expect(answer).toBe('hello');
  expect(why).toContain('CommonJS bundle');
});
