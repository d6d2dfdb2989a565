// Runs the rehearsal script of generated projects, as the manual says.

import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fakePostgres } from '@actor/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { GeneratedApps } from '../generated-apps.int.ts';
import { linkWorkspace } from '../installs.int.ts';
import { createdAt, exportAfter, writeExport } from './exports.int.ts';

const apps = new GeneratedApps(
  { plain: [], workflow: ['workflow'], postgres: ['postgres', 'workflow'] },
  linkWorkspace,
);

const rehearse = (name: string, ...args: readonly string[]) =>
  spawnSync('npx', ['--offline', 'tsx', 'src/rehearse.ts', ...args], {
    cwd: apps.folderOf(name),
    encoding: 'utf8',
  });
const exportProducts = (value: object): string =>
  writeExport(
    Array.from({ length: 30 }, (_, at) => ({
      record: 'entity',
      type: 'product',
      id: `p${at}`,
      state: { value },
    })),
  );

test.each(['plain', 'workflow', 'postgres'])(
  'the project "%s" compiles, and passes on its own data',
  (name) => {
    expect(apps.runScript(name, 'build')).toBe('');
    expect(rehearse(name, exportProducts({ cents: 5, soldCount: 1 }))).toMatchObject({
      status: 0,
      stdout: expect.stringContaining('Tried 30 entities'),
      stderr: expect.stringContaining('Reading'),
    });
  },
);

test.each(['workflow', 'postgres'])(
  'an order of the project "%s" pays through the fake that the script passes',
  (name) => {
    const path = join(apps.folderOf(name), 'src/rehearse.ts');
    const script = readFileSync(path, 'utf8');
    onTestFinished(() => writeFileSync(path, script));
    const fake = `const payments = { charge: async (cents) => (console.log('The fake got', cents), 'declined'), find() {} };`;
    writeFileSync(path, script.replace("import { payments } from './payments.ts';", fake));
    const file = writeExport([
      { record: 'entity', type: 'product', id: 'tea', state: { value: { cents: 5, soldCount: 1 } } },
      {
        ...{ record: 'message', type: 'cart', id: 'ada', sender: 'cart/ada', sentMs: Date.parse(createdAt) },
        ...{ messageId: 'm1', receiver: 'order/ada-1' },
        value: { name: 'run', payload: { orderId: 'ada-1', cents: 500, cartId: 'ada' } },
      },
    ]);
    expect(rehearse(name, file)).toMatchObject({
      status: 0,
      stdout: expect.stringContaining('The fake got 500'),
    });
  },
);

test.each(['plain', 'workflow', 'postgres'])('the project "%s" passes on its own export', async (name) => {
  const load = (file: string) => import(join(apps.folderOf(name), 'src', file));
  const [{ app }, payments] = await Promise.all([
    load('app.ts'),
    name === 'plain' ? {} : load('payments.ts'),
  ]);
  const db = fakePostgres();
  type Carts = { get(id: string): { ask: { add(item: object): unknown; checkOut(): unknown } } };
  const file = await exportAfter<{ carts: Carts }>(
    (cluster) => app(cluster, db.state, { db, ...payments }),
    async ({ app: { carts } }) => {
      for (const id of ['ada', 'bob']) await carts.get(id).ask.add({ product: 'tea' });
      await carts.get('ada').ask.checkOut();
    },
  );
  const { status, stdout } = rehearse(name, file);
  expect([status, stdout]).toEqual([0, expect.stringMatching(/cart: \d fired.*found no problem\.\n/s)]);
  expect(stdout.includes('order: 1 cancelled: not shipped in time')).toBe(name !== 'plain');
});

test.each(['plain', 'workflow', 'postgres'])('the project "%s" fails for a changed type', (name) => {
  expect(rehearse(name, exportProducts({ cents: '5', soldCount: 1 }))).toMatchObject({
    status: 1,
    stdout: expect.stringMatching(/^changed-type/),
  });
});

test('a problem gives the exit code 1, and a pipe gets every id', () => {
  expect(rehearse('plain', exportProducts({ cents: 5 }))).toMatchObject({
    status: 1,
    stdout: expect.stringMatching(/"soldCount".*p29\n/s),
  });
});

test.each([
  [[], 'one export file'],
  [['shop.jsonl', '--dry-run'], 'one export file'],
  [['shop.jsonl'], 'ENOENT'],
])('the arguments %j are refused', (args, why) => {
  expect(rehearse('plain', ...args)).toMatchObject({
    status: 2,
    stdout: '',
    stderr: expect.stringContaining(why),
  });
});
