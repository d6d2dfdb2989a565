// Tests the commands with which an operator finds a failing entity and inspects it.

import { ask, durable, memoryStateStore, message, protocol, tell } from '@actor/core';
import { workflow, workflows } from '@actor/workflow';
import { expect, onTestFinished, test, vi } from 'vitest';
import { commandsFor } from './commands.int.ts';
import { authenticate, startShopNode } from './shop.int.ts';

const Device = protocol('device', {
  set: ask<unknown>(),
  store: tell<unknown>(),
  notify: ask<string>(),
  fail: tell<string>(),
  hang: tell(),
});

async function start(options: { inspect?: false | (() => object) } = {}) {
  const node = await startShopNode({ authenticate });
  const hanging = new Promise<void>((resolve) => onTestFinished(() => resolve()));
  const device = durable(Device, {
    state: () => ({ value: null as unknown }),
    on: {
      set(ctx, value) {
        ctx.state.value = value;
        ctx.remind('reset', { at: Date.UTC(2100, 0) }, message('store', value));
      },
      store: (ctx, value) => void (ctx.state.value = value),
      notify: (ctx, id) => ctx.outbox(Device, id).tell.fail('no fuse'),
      fail(_, why) {
        throw new TypeError(why);
      },
      hang: async () => hanging,
    },
  });
  const storage = { store: memoryStateStore(), stateLoss: 'accepted' } as const;
  const devices = node.cluster.entities(device, { ...storage, ...options });
  const command = commandsFor(node.url);
  const show = async (id: string) => (await command(`entities show device ${id}`, 'bob')).out;
  return { ...node, storage, devices, command, show };
}

test('entities show prints the owner, state, reminders and waiting messages of an entity that hangs', async () => {
  const { devices, command, show, lines } = await start();
  await devices.get('d').ask.set(16);
  await devices.get('sender').ask.notify('d');
  await expect
    .poll(() => show('d'), { timeout: 20_000 })
    .toMatch(/messages:\n {2}fail "no fuse" from device\/sender, .*failed .*\nReminders/);
  devices.get('d').tell.hang();
  for (let value = 0; value < 25; value++) devices.get('d').tell.store(value);
  const out = await show('d');
  expect(out).toMatch(/^device\/d: Active on a\.\nHandling: hang\nMailbox \(2\d messages\):\n {2}store 0\n/);
  expect(out).toContain('store 19\n  (more are not shown)');
  expect(out).toContain('reset: store 16, due at 2100-01-01T00:00:00.000Z\nSaved state: {\n  "value": 16\n}');
  expect(JSON.parse(await show('d --json'))).toMatchObject({
    nodeId: 'a',
    saved: { state: { value: 16 } },
    reminders: { items: [{ name: 'reset' }] },
    outbox: { items: [{ sender: 'device/sender' }] },
  });
  expect(lines).toContainEqual(expect.objectContaining({ subject: 'bob', entity: 'd' }));
  expect(await command('entities show device d', 'cat')).toEqual({
    code: 3,
    out: '',
    stderr: expect.stringContaining('"read" permission'),
  });
  await show('unused');
  expect(await show('unused')).toMatch(/Not active.*No state has been saved/s);
});

test("entities show says which part it can't read, and prints the rest", async () => {
  const { cluster, command } = await start();
  const askConsole = cluster.askConsole.bind(cluster);
  vi.spyOn(cluster, 'askConsole').mockImplementation((name, question) =>
    name === 'reminders' ? Promise.reject(new Error('outage')) : askConsole(name, question),
  );
  expect(await command('entities show order 7')).toMatchObject({
    code: 3,
    out: expect.stringMatching(/Reminders: unknown.*secret pen/s),
  });
});

test.each([false as const, () => ({})])('entities show obeys the inspect option %s', async (inspect) => {
  const { devices, command } = await start({ inspect });
  await devices.get('d').ask.set('secret');
  const { out, stderr } = await command('entities show device d');
  expect(out + stderr).toContain('"inspect');
  expect(out).not.toContain('secret');
});

test.each([
  ['bob', {}, true],
  ['cat', {}, false],
  ['bob', { inspect: () => ({}) }, false],
])("status shows %s a failing handler's message with the options %o: %s", async (user, options, isShown) => {
  const { devices, command } = await start(options);
  const timer = setInterval(() => devices.get('d').tell.fail('no fuse'), 20);
  onTestFinished(() => clearInterval(timer));
  await devices.get('d').ask.set(1);
  for (const { code, out } of await Promise.all([command('status', user), command('status --json', user)])) {
    expect(out).toContain('device/d threw TypeError');
    expect([code, out.includes('no fuse')]).toEqual([1, isShown]);
  }
});

test('a call, a reminder and a search reject a date that is ambiguous or does not exist', async () => {
  const { command, show, post } = await start();
  await command('entities call device d set {"$date":"2028-02-29T00:30+01:00"}');
  for (const $date of ['01/02/2026', '31.01.2026', '2026-02-01T09:00', '2026-02-30', '1/2/26(")']) {
    const { code, stderr } = await command(`entities call device d set ${JSON.stringify({ $date })}`);
    const reminder = {
      kind: 'device',
      confirm: '7',
      name: 'r',
      time: { afterMs: 1 },
      message: 'store',
      payload: { $date },
    };
    const headers = { authorization: 'Bearer ann' };
    expect(code).toBe(3);
    for (const text of [
      stderr,
      await post('remind', reminder, headers),
      await post('find', { where: { by: { $date } } }, headers),
    ])
      expect(text).toContain('with its time zone');
  }
  expect(await show('d')).toContain('"$date": "2028-02-28T23:30:00.000Z"');
});

test('a tell is reported as handled only if its key is certain to be new', async () => {
  const { command } = await start();
  expect((await command('entities call device d store 8')).out).toBe('device/d has handled "store".\n');
  await command('entities call device d store 16 --key=k');
  expect((await command('entities call device d store 16 --key=k')).out).toContain('or ignored it');
  expect((await command('entities call device d store 16 --key=k --json')).out).toContain(
    '"mayBeDuplicate":true',
  );
  expect(await command('entities call device d store 32 --key=k')).toMatchObject({
    code: 3,
    out: '',
    stderr: expect.stringContaining('ACTOR_KEY_REUSED'),
  });
});

test("no command prints a user's terminal controls, and JSON keeps their value", async () => {
  const { cluster, storage, devices, command, show } = await start();
  const text = 'ada\u009B2J\u001B[2J\u007F';
  const job = workflow(protocol('job', { run: ask<string, string>() }), async (_, input) => input);
  await workflows(cluster, job, { ...storage, inspect: () => ({ text }) })
    .get('r')
    .run(text);
  await devices.get('d').ask.set(text);
  for (const line of [
    'entities show device d',
    'workflows show job r',
    `entities call order 7 fail ${JSON.stringify(text)}`,
  ])
    for (const { out, stderr } of [await command(line), await command(`${line} --json`)]) {
      expect(out + stderr).toContain('ada');
      expect((out + stderr).replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);
    }
  expect(JSON.parse(await show('d --json')).saved.state.value).toBe(text);
  expect(JSON.parse((await show('d')).split('Saved state:')[1] ?? '').value).toBe(text);
});
