// Tests `actor-ops export` and `actor-ops import` as an operator uses them, with files and an admin endpoint.

import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { replicatedState } from '@actor/cluster';
import { memoryStateStore, message, silentLogger, type StateStoreFactory } from '@actor/core';
import { memoryStorage, raft } from '@actor/raft';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test, vi } from 'vitest';
import { backupToken, createFolder, readLines, startShop, token } from './shop.int.ts';

const header =
  '{"record":"header","format":"actor-export","version":1,"exportId":"e1","cluster":"shop","consistent":true}';
const cart = (id: string, extra: unknown = 0): string =>
  JSON.stringify({ record: 'entity', type: 'cart', id, state: { value: { total: 1, extra }, version: 2 } });
const messageLine =
  '{"record":"message","type":"cart","id":"a","messageId":"m1","sender":"cart/a","receiver":"absent/x","sentMs":1,"value":{"name":"hello"}}';
const fileOf = (...records: string[]): string =>
  [header, ...records, `{"record":"end","records":${records.length}}`, ''].join('\n');

function save(content: string | Uint8Array, name = 'shop.jsonl'): string {
  const file = join(createFolder(), name);
  writeFileSync(file, content);
  return file;
}

/** A class that JSON would restore as a plain string. */
class Link {
  readonly target: string;

  constructor(target: string) {
    this.target = target;
  }

  toJSON(): string {
    return this.target;
  }
}

const startTarget = () => startShop(memoryStateStore(), { maintenance: true }, false);

test('a node in maintenance mode rejects calls and reports the mode in its health', async () => {
  vi.stubEnv('ACTOR_MAINTENANCE', 'true');
  const starting = startShop(memoryStateStore(), {}, false);
  vi.unstubAllEnvs();
  const { carts, cluster } = await starting;
  await expect(carts.get('a').ask.read()).rejects.toMatchObject({
    code: 'ACTOR_STORAGE_UNAVAILABLE',
    message: expect.stringContaining('maintenance mode'),
  });
  expect(cluster.health().warnings).toEqual([expect.stringContaining('ACTOR_MAINTENANCE')]);
});

test('the backup token can export, but not import', async () => {
  const { ops } = await startTarget();
  const file = join(createFolder(), 'out.jsonl');
  expect(await ops(['export', file], backupToken)).toMatchObject({ code: 0 });
  expect((await ops(['import', file], backupToken)).stderr).toContain('rejected the token');
});

test('a node in maintenance mode reports waiting messages without delivering them', async () => {
  const { ops, cluster } = await startTarget();
  const toCart = messageLine.replace('absent/x', 'cart/b');
  await ops(['import', save(fileOf(toCart))]);
  await expect
    .poll(async () => (await ops(['outbox'])).out, { timeout: 30_000, interval: 500 })
    .toContain('1 message waiting for cart');
  expect((await cluster.exportPage({})).lines).toEqual([toCart]);
});

test('a file is imported however it was saved', async () => {
  const text = fileOf(cart('ä'), cart('b', 'two\u2028lines'));
  const { ops } = await startTarget();
  expect((await ops(['import', save(text)])).out).toBe('Imported 2 records.\n');
  const saved = [
    `\uFEFF${text}`,
    text.replaceAll('\n', '\r\n'),
    text.replaceAll('\n', '\r'),
    text.replaceAll('\n', ' \n\n\t\n'),
    text.trimEnd(),
  ];
  const compressed = [gzipSync(text), Buffer.concat([gzipSync(text.slice(0, 50)), gzipSync(text.slice(50))])];
  for (const file of [...saved.map((one) => save(one)), ...compressed.map((one) => save(one, 'shop.GZ'))])
    expect((await ops(['import', file])).out).toBe(
      'Imported 0 records.\nSkipped 2 records that an earlier run had imported.\n',
    );
});

test('an export whose name ends with .gz is compressed, so that it can be imported', async () => {
  const [source, target] = [await startTarget(), await startTarget()];
  await source.ops(['import', save(fileOf(cart('a'), cart('b')))]);
  const file = join(createFolder(), 'shop.jsonl.gz');
  await source.ops(['export', file]);
  expect((await target.ops(['import', file])).out).toBe('Imported 2 records.\n');
});

test('a bad line is reported with its number and cause, and nothing is imported', async () => {
  const { ops, cluster } = await startTarget();
  const good = cart('good');
  const item = '{"record":"item","type":"cart","id":"good","collection":"notes","key":"1","value":1}';
  const cases: readonly (readonly [string | Uint8Array, string, string?])[] = [
    ['', 'The file is empty'],
    [gzipSync(''), 'The file is empty', 'a.gz'],
    [gzipSync(fileOf(good)).subarray(0, -4), "The file's name ends with .gz, but it is cut off", 'a.gz'],
    [gzipSync(fileOf(good)), 'Line 1: the text is not valid UTF-8. Save it as UTF-8, or name a gzip file'],
    [Buffer.from(`\uFEFF${fileOf(good)}`, 'utf16le'), 'Line 1: the text is not valid UTF-8'],
    ...['9007199254740993', '9007199254740993.0', '1'.repeat(400), '1e400'].map(
      (digits) =>
        [
          fileOf(good, cart('b', 7).replace('7', digits)),
          'Line 3: the integer at column 79 is too large for a number',
        ] as const,
    ),
    [good, 'Line 1: this is not the header'],
    [fileOf(good).replace('"version":1', '"version":2'), 'Line 1: the file has format version 2'],
    [fileOf(good).replace('"version":1', '"version":"1"'), 'Line 1: "version" must be the number 1'],
    [`${header}\n${good}\n`, 'Line 2: the file ends here without its "end" record'],
    [`${header}\r\n\r\n${good.slice(0, 30)}`, 'Line 3: invalid JSON'],
    [fileOf(good) + fileOf(good), 'Line 4: the file continues after its "end" record'],
    [fileOf(good, good).replace(`${good}\n`, ''), 'Line 3: the export wrote 2 records, but the file has 1'],
    [Buffer.from(fileOf(good, cart('ä')), 'latin1'), 'Line 3: the text is not valid UTF-8'],
    [fileOf(good, '[1]'), 'Line 3: each line must be one JSON object'],
    [
      fileOf(cart('other'), item),
      'Line 3: this "item" record must follow the "entity" record of cart/good, but it follows that of "cart/other"',
    ],
    [fileOf(good, item), 'Line 3: the "entity" record of cart/good needs the field "items"'],
    [fileOf(good, cart('b').replace('"state"', '"stat"')), 'Line 3: "stat" is not a known field'],
    [fileOf(good, cart('b').replace('"id":"b"', '"id":7')), 'Line 3: "id" must be a well-formed string'],
    [fileOf(good, cart('b').replace('"cart"', '"carts"')), 'Line 3: This node hosts no entity type "carts"'],
    [fileOf(good, cart('b', { $nope: 'x' })), 'Line 3: unknown tag "$nope"'],
    ...['31.01.2026', '01/02/2026', '2026-01-31T09:00:00', '2026-13-01'].map(
      ($date) =>
        [fileOf(good, cart('b', { $date })), 'Line 3: the "$date" at column 79 must have the form'] as const,
    ),
    [
      fileOf(good, '{"record":"entity","type":"cart","id":"b","reminders":{"value":[{}]}}'),
      'Line 3: "reminders.value[0]" must be a reminder',
    ],
    [
      fileOf(good, cart('b', 'x'.repeat(1_100_000))),
      'Line 3: for the state of cart/b, the store needs a valueMaxBytes of 11',
    ],
  ];
  for (const [content, error, name] of cases)
    expect(await ops(['import', save(content, name)])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`Nothing was imported.\n${error}`),
    });
  expect((await ops(['import', 'missing.jsonl'])).stderr).toContain('ENOENT');
  expect((await ops(['import', save(fileOf(good)), '--dry-run'])).out).toContain('1 record can be imported');
  expect((await cluster.exportPage({})).lines).toEqual([]);
});

test('large numbers that an export can contain, and digits in strings, are imported unchanged', async () => {
  const { ops, cluster } = await startTarget();
  const line = cart('a', [2 ** 60, -(2 ** 53), 1e21, 0.123_456_789_012_345_68, '":9007199254740993']);
  expect((await ops(['import', save(fileOf(line))])).code).toBe(0);
  expect((await cluster.exportPage({})).lines).toEqual([line]);
});

test('an interrupted import keeps other imports out until it is abandoned', async () => {
  const { ops, cluster } = await startTarget();
  const importBatch = cluster.importBatch.bind(cluster);
  const failing = vi
    .spyOn(cluster, 'importBatch')
    .mockImplementation((one) => importBatch(one.phase === 'end' ? { ...one, attemptId: 'other' } : one));
  expect((await ops(['import', save(fileOf(cart('a')))])).stderr).toContain('The import is unfinished');
  failing.mockRestore();
  const other = save(fileOf(cart('b')).replace('e1', 'e2'));
  expect((await ops(['import', other])).stderr).toMatch(
    /^Nothing was imported.\n.*Another import.*--abandon/,
  );
  expect((await ops(['import', other, '--abandon'])).stderr).toContain('either a file or --abandon');
  expect((await ops(['import', '--abandon'])).out).toContain('Abandoned the import of cart.');
  expect((await ops(['import', '--abandon'])).out).toBe('No import is unfinished.\n');
  expect((await ops(['import', other])).out).toContain('Kept 1 entity that the file lacks.');
});

test('an import overwrites an entity only with --replace, and then asks what to do with messages', async () => {
  const { ops, cluster } = await startTarget();
  const stored = async (): Promise<string> => (await cluster.exportPage({})).lines.join('\n');
  await ops(['import', save(fileOf(cart('a', 'old')))]);
  expect((await ops(['import', save(fileOf(cart('a', 'edited')))])).stderr).toContain(
    'Another version of this file',
  );
  const file = save(fileOf(cart('b'), cart('a', 'new'), messageLine).replace('e1', 'e2'));
  expect((await ops(['import', file])).stderr).toContain(
    'Line 3: cart/a already exists. To overwrite it, pass --replace',
  );
  for (const option of [['--replace'], ['--type', 'cart']])
    expect((await ops(['import', file, ...option])).stderr).toContain('pass --messages send');
  expect(await stored()).toBe(cart('a', 'old'));
  expect((await ops(['import', file, '--replace', '--messages', 'skip'])).out).toContain(
    'Left out 1 record: outbox messages',
  );
  expect(await stored()).toBe(`${cart('a', 'new')}\n${cart('b')}`);
  for (let times = 0; times < 2; times += 1) await ops(['import', file, '--replace', '--messages', 'send']);
  expect(await stored()).toBe(`${cart('a', 'new')}\n${cart('b')}\n${messageLine}`);
});

test('an interrupted export leaves no file, and of two overlapping exports only one writes it', async () => {
  const { ops, cluster } = await startTarget();
  const notes = Array.from(
    { length: 12 },
    (_, key) =>
      `{"record":"item","type":"cart","id":"a","collection":"notes","key":"${key + 10}","value":"${'x'.repeat(100_000)}"}`,
  );
  const records = [cart('a').replace(/\}$/, ',"items":{}}'), ...notes, cart('b')];
  await ops(['import', save(fileOf(...records))]);
  const file = join(createFolder(), 'out.jsonl');
  const interrupt = new AbortController();
  const exportPage = cluster.exportPage.bind(cluster);
  const spy = vi
    .spyOn(cluster, 'exportPage')
    .mockImplementationOnce(exportPage)
    .mockImplementationOnce((request) => (interrupt.abort(), exportPage(request)));
  expect(await ops(['export', file], token, interrupt.signal)).toMatchObject({ code: 130 });
  expect(spy.mock.lastCall?.[0]).toMatchObject({ isCancel: true });
  expect(readdirSync(dirname(file))).toEqual([]);
  // Another export to the same file runs between two pages of this one.
  spy.mockImplementationOnce(exportPage).mockImplementationOnce(async (request) => {
    expect(await ops(['export', file])).toEqual({
      code: 0,
      out: `Exported 14 records to ${file}.\n`,
      stderr: '',
    });
    return exportPage(request);
  });
  expect(await ops(['export', file])).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('already exists'),
  });
  expect(readdirSync(dirname(file))).toEqual(['out.jsonl']);
  expect(readLines(file).filter((line) => line.includes('"type":"cart"'))).toEqual(records);
  if (process.platform !== 'win32') expect(statSync(file).mode & 0o777).toBe(0o600);
  expect((await ops(['export', file])).stderr).toContain('already exists');
});

test('an export holds one large entity in memory at a time, and reads it once', async () => {
  const reads: string[] = [];
  const counting: StateStoreFactory = (context) => {
    const store = memoryStateStore()(context);
    const read = store.read.bind(store);
    return Object.assign(store, { read: (key: string) => (reads.push(key), read(key)) });
  };
  const { ops } = await startShop(counting, { maintenance: true }, false);
  await ops(['import', save(fileOf(...['a', 'b', 'c'].map((id) => cart(id, 'x'.repeat(400_000)))))]);
  reads.length = 0;
  await ops(['export', join(createFolder(), 'out.jsonl')]);
  expect(reads.filter((key) => key.startsWith('cart/'))).toEqual(['cart/a', 'cart/b', 'cart/c']);
});

test('a running cluster exports for users with the permission, writes audit lines, and rejects a full import', async () => {
  const lines: object[] = [];
  const log = (fields: object | string): void => void lines.push(Object(fields) as object);
  const logger = { ...silentLogger, info: log, warn: log, error: log, child: () => logger };
  const withoutSnapshots: StateStoreFactory = () =>
    Object.assign(memoryStateStore()(), { snapshot: undefined });
  const { ops, carts } = await startShop(withoutSnapshots, { logger }, false);
  await carts.get('a').ask.put('a secret');
  const file = join(createFolder(), 'out.jsonl');
  expect(await ops(['export', file], token)).toMatchObject({
    code: 3,
    stderr: expect.stringMatching(/"export" permission.*ACTOR_MAINTENANCE/),
  });
  expect(readdirSync(dirname(file))).toEqual([]);
  expect((await ops(['export', file, '--type', 'cart', '--id', 'b'])).stderr).toBe(
    'Nothing is stored for cart/b.\n',
  );
  expect((await ops(['export', file])).stderr).toContain('The cluster was running');
  expect((await ops(['import', file])).stderr).toContain('pass --allow-inconsistent');
  expect((await ops(['import', file, '--allow-inconsistent'])).stderr).toContain(
    'needs all nodes in maintenance mode, and these are not: a',
  );
  expect((await ops(['import', file, '--type', 'cart', '--id', 'a'], token)).stderr).toContain(
    '"import" permission',
  );
  expect(lines).toContainEqual(
    expect.objectContaining({
      subject: 'ann',
      route: 'POST /export',
      entities: 'cart',
      entity: 'b',
      status: 200,
    }),
  );
  expect(JSON.stringify(lines)).not.toContain('a secret');
});

test('an active entity is restored through any node, without sending its messages again', async () => {
  const transport = memory({ fabric: memoryFabric() });
  const start = (name: string) =>
    startShop(
      replicatedState(),
      {
        nodeName: name,
        host: name,
        port: 1,
        joinAddresses: ['a:1', 'b:1'],
        transport,
        consensus: raft({ storage: memoryStorage() }),
        bootstrapExpect: 2,
      },
      false,
    );
  const shops = await Promise.all([start('a'), start('b')]);
  const [{ carts, cluster }] = shops;
  const ann = carts.get('ann');
  await ann.ask.put('before');
  await ann.ask.note(['kept']);
  await ann.ask.send();
  await carts.remind('ann', 'kept', { afterMs: 3_600_000 }, message('add', 1));
  await carts.get('bob').ask.put('of another customer');
  const { ops } = shops[(await cluster.locate(ann)) === 'a' ? 1 : 0];
  const file = join(createFolder(), 'ann.jsonl');
  expect(await ops(['export', file, '--type', 'cart', '--id', 'ann'])).toMatchObject({ code: 0, stderr: '' });
  expect(readFileSync(file, 'utf8')).not.toContain('another customer');

  await ann.ask.put('after');
  await ann.ask.note(['dropped']);
  await carts.forget('ann', 'kept');
  await carts.remind('ann', 'dropped', { afterMs: 3_600_000 }, message('add', 1));
  expect((await ops(['import', file])).stderr).toContain('cart/ann already exists');
  const reads = Promise.all(Array.from({ length: 20 }, () => ann.ask.read()));
  expect((await ops(['import', file, '--replace'])).out).toMatch(/Left out \d records?: outbox messages/);
  await reads;
  await ann.ask.note(['new']);
  expect(await ann.ask.read()).toEqual({ total: 0, extra: 'before', notes: ['kept', 'new'] });
  expect(await carts.reminders('ann')).toMatchObject([{ name: 'kept' }]);
  const { lines } = await cluster.exportPage({ type: 'cart', id: 'ann' });
  expect(lines.filter((line) => line.includes('"receiver":"absent/x"'))).toHaveLength(1);

  await carts.delete('ann');
  expect((await ops(['import', file])).code).toBe(0);
  expect(await ann.ask.read()).toMatchObject({ extra: 'before', notes: ['kept'] });
});

test('a restore fails once a newer restore of the same entity has begun', async () => {
  const { cluster, carts } = await startShop(memoryStateStore(), {}, false);
  const item =
    '{"record":"item","type":"cart","id":"a","collection":"notes","key":"1","value":"x","version":2}';
  const record = cart('a').replace(/\}$/, ',"items":{}}');
  const send = (attemptId: string, position: number, text: string) =>
    cluster.importBatch({
      ...{ exportId: 'e', digest: 'd', attemptId, replace: true, isCheck: false },
      entity: { type: 'cart', id: 'a' },
      lines: [{ number: position, position, text }],
    });
  await send('older', 1, item);
  await send('newer', 1, item);
  await expect(send('older', 2, record)).rejects.toThrow('Another import is restoring cart/a');
  const [finished, overlapping] = await Promise.allSettled([
    send('newer', 2, record),
    send('third', 1, item),
  ]);
  expect([finished.status, overlapping.status]).toEqual(['fulfilled', 'rejected']);
  expect(await carts.get('a').ask.read()).toMatchObject({ notes: ['x'] });
});

test('the example of the manual is a valid file', async () => {
  const manual = readFileSync(
    new URL('../../../../docs/internals/storage-formats.md', import.meta.url),
    'utf8',
  );
  const { ops } = await startTarget();
  expect((await ops(['import', save(/```jsonl\n([^`]*)/.exec(manual)?.[1] ?? '')])).out).toBe(
    'Imported 3 records.\n',
  );
});

test('a value that only a custom serializer can restore is moved as its bytes', async () => {
  // A handler can't store an instance, so the event is written as text.
  let restoresLinks = false;
  const serializer = {
    name: 'links',
    encode: (value: unknown) => Buffer.from(JSON.stringify(value)),
    decode: (bytes: Uint8Array): unknown =>
      JSON.parse(Buffer.from(bytes).toString(), (_, one: unknown) =>
        restoresLinks && String(one) === one && one.startsWith('link:') ? new Link(one) : one,
      ),
  };
  const source = await startShop(memoryStateStore(), { serializer }, false);
  await source.carts.get('a').ask.put(new Link('link:home'));
  restoresLinks = true;
  const file = join(createFolder(), 'out.jsonl');
  await source.ops(['export', file, '--type', 'cart', '--id', 'a']);
  expect((await (await startTarget()).ops(['import', file])).stderr).toContain(
    'Line 2: the value needs the serializer "links"',
  );
  const target = await startShop(memoryStateStore(), { serializer }, false);
  await target.ops(['import', file]);
  expect(await target.carts.get('a').ask.read()).toMatchObject({ extra: expect.any(Link) });
});
