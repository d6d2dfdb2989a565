// Follows the reading path of the manual in a generated project: saves its files, runs its test, and puts the
// shop through a kill and a rolling deploy as three processes.

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { listFiles, read } from '../../../tools/workspace.ts';
import { GeneratedApps } from './generated-apps.int.ts';
import { linkWorkspace } from './installs.int.ts';
import { files } from './manual-files.int.ts';
import { Readme } from './readme.int.ts';
import { get, patiently } from './shopping.int.ts';

const tutorial = read('docs/start/tutorial.md');

const apps = new GeneratedApps({ tickets: ['web'] }, linkWorkspace);
const folder = apps.folderOf('tickets');

beforeAll(() => {
  for (const name of /^rm (.*)$/m.exec(tutorial)?.[1]?.split(' ') ?? []) rmSync(join(folder, name));
  for (const [name, code] of files) writeFileSync(join(folder, name), code);
  apps.runScript('tickets', 'build');
});

test("the tutorial's test passes", () => {
  expect(apps.runScript('tickets', 'test')).toContain('money and seats add up after a crash');
});

test("the project's README, its AGENTS.md and the reading path link only to files that are installed with it", () => {
  const packed = join(apps.scratch, 'package');
  const linksOf = (path: string) =>
    [...readFileSync(path, 'utf8').matchAll(/\]\((?!https?:)([^)#]+)/g)].map(([, target = '']) =>
      join(dirname(path), target).replace(join(folder, 'node_modules/@actor/create'), packed),
    );
  const linked = linksOf(join(folder, 'README.md'));
  const readingPath = listFiles('docs/start').map((path) => join(packed, 'dist/manual', path));
  expect(linked).toEqual(expect.arrayContaining(readingPath));
  const others = [join(folder, 'AGENTS.md'), ...readingPath].flatMap(linksOf);
  expect([...linked, ...others].filter((path) => !existsSync(path))).toEqual([]);
});

test('a sale and the money survive a kill and a rolling deploy', async () => {
  const readme = await Readme.open(apps, 'tickets');
  const nodes = [...(await readme.startNodes(0, 1, 2))];
  const ask = async (path: string, body?: unknown): Promise<unknown> => {
    const request = { method: 'POST', headers: { authorization: 'Bearer ada' }, body: JSON.stringify(body) };
    const response = await fetch(`${nodes[1]?.url}/actors/call/${path}`, request);
    return response.json();
  };
  expect(await ask('wallet/topUp', 5_000)).toBe(5_000);
  const order = { showId: 'gala', holdId: await ask('show/hold?key=gala', [0]) };
  expect(order.holdId).toBe(1);

  await nodes[0]?.program.end('SIGKILL');
  await expect.poll(() => ask('purchase/run', order), patiently).toBe('sold');
  for (const [index, node] of nodes.entries()) {
    if (index > 0) await node.program.end('SIGTERM');
    nodes[index] = await readme.startNode(index, { APP_VERSION: '2' });
  }

  expect(await ask('purchase/run', order)).toBe('sold');
  expect(await ask('wallet/balance')).toBe(3_000);
  expect(await get(`${nodes[2]?.url}/seats`)).toEqual(['sold', ...Array<string>(1_999).fill('free')]);
  const headers = { authorization: `Bearer ${readme.secrets['ADMIN_TOKEN']}` };
  const inspection = await fetch(`http://127.0.0.1:${nodes[2]?.env['ADMIN_PORT']}/cluster.json`, { headers });
  expect(await inspection.text()).toContain('"appVersion":"2"');
  await Promise.all(nodes.map(({ program }) => program.end('SIGKILL')));
});
