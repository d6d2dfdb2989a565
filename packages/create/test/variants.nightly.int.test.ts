// Runs the variants and scripts of the generated application that `programs.nightly.int.test.ts` leaves out.

import { once } from 'node:events';
import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { type Program } from '../../../tools/program.ts';
import { run, tool } from '../../../tools/release/packing.ts';
import { freePorts } from '../../../tools/testing/free-port.mjs';
import { root } from '../../../tools/workspace.ts';
import { type Feature, features } from '../src/arguments.ts';
import { buildImage, commandFile, type Image, readManifest, readServices } from './containers.int.ts';
import { GeneratedApps, kill } from './generated-apps.int.ts';
import { buyTea, get, patiently, post, tea, untilReady } from './shopping.int.ts';

const variants: Readonly<Record<string, readonly Feature[]>> = {
  plain: [],
  ...Object.fromEntries(features.map((name) => [name, [name]])),
};
const apps = new GeneratedApps({ ...variants, edited: [] });
const npx = ['npx', '--offline', '@actor/serve'] as const;
let testCount = 0;
beforeEach(() => apps.useNewDatabase(`test_${(testCount += 1)}`));

describe.each(Object.entries(variants))('the generated application "%s"', (name, enabled) => {
  const folder = apps.folderOf(name);
  const lacksDatabase = (): boolean => enabled.includes('postgres') && apps.databaseUrl === undefined;
  const database = () => ({ DATABASE_URL: apps.databaseUrl ?? '' });
  let image: Image;
  beforeAll(() => {
    expect(apps.runScript(name, 'build')).toBe('');
    image = buildImage(folder, apps.installed);
  });

  test("the application passes its own tests and the formatter's check", () => {
    expect(apps.runScript(name, 'test')).toMatch(/ pass [1-9]/);
    run(folder, tool('oxfmt'), '--check', '--config', join(root, '.oxfmtrc.json'), 'src');
  });

  test('one process serves requests, and shuts down gracefully', async ({ skip }) => {
    skip(lacksDatabase());
    const settings = { ...readServices(folder)[0]?.environment, ...database(), STANDALONE: 'true' };
    const app = await apps.start(image, settings);
    await untilReady(app);
    await buyTea(app.url, 'ada', enabled);
    expect(await app.program.end()).toBe(0);
    // The test database's role is named `actor`, like the schema.
    const warnings = enabled.includes('postgres')
      ? [expect.stringContaining('name of the database role')]
      : [];
    expect(app.program.output.match(/^.*("level":[456]0|Error|Warning).*$/gm) ?? []).toEqual(warnings);
  });

  // The other variants use the same cluster setup as one of these two.
  if (name !== 'plain' && name !== 'postgres') return;

  test('the cluster script starts three nodes, which survive the loss of one', async ({ skip }) => {
    skip(lacksDatabase());
    const [port = 0] = await freePorts(9);
    const env = { PORT: `${port}`, ADMIN_PORT: `${port + 3}`, NODE_PORT: `${port + 6}` };
    const [, ...args] = readManifest(folder).scripts['cluster']?.split(' ') ?? [];
    const program = apps.launch({ file: commandFile(folder), cwd: folder, env }, ...args);
    await program.says('All three nodes are ready.');
    await program.says(`is listening on http://127.0.0.1:${port}`);
    expect(await post(`http://127.0.0.1:${port}/carts/eve`, tea[0])).toEqual([200, tea]);
    const shards = run(folder, ...npx, 'shards', '--url', `http://127.0.0.1:${port + 3}`);
    expect(shards).toMatch(/three|127\.0\.0\.1-/);

    process.kill(Number(/\[one, pid (\d+)/.exec(program.output)?.[1]), 'SIGKILL');
    await expect.poll(() => get(`http://127.0.0.1:${port + 2}/carts/eve`), patiently).toEqual(tea);
    expect(await program.end()).toBe(0);
    expect(program.output.match(/exited with code 0/g)).toHaveLength(2);
  });

  test("the Compose file's services form a healthy cluster of three nodes", async ({ skip }) => {
    skip(lacksDatabase());
    const free = (await freePorts(9)).map(String);
    const services = readServices(folder);
    const nodes = await Promise.all(
      services.map(async ({ environment, healthcheck }, index) => {
        const [NODE_PORT = '', PORT = '', ADMIN_PORT = ''] = free.filter((_, at) => at % 3 === index);
        const NODES = services.reduce(
          (list, one, at) => list.replace(`${one.environment['NODE_HOST']}:8081`, `127.0.0.1:${free[at]}`),
          environment['NODES'] ?? '',
        );
        const local = { NODES, NODE_PORT, PORT, ADMIN_PORT, DATA_DIR: `data-${index}`, ...database() };
        const node = await apps.start(image, { ...environment, ...local });
        const check = healthcheck.test.slice(2).map((word) => word.replace('9464', ADMIN_PORT));
        await vi.waitFor(() => run(folder, process.execPath, ...check), { ...patiently, interval: 1_000 });
        return node;
      }),
    );
    expect(nodes).toHaveLength(3);
    expect(await post(`${nodes[0]?.url}/carts/bob`, tea[0])).toEqual([200, tea]);
    for (const { url } of nodes) expect(await get(`${url}/carts/bob`)).toEqual(tea);
    await kill(nodes);
  });
});

describe('the cluster script', () => {
  let port = 0;
  beforeAll(async () => void ([port = 0] = await freePorts(9)));
  async function startCluster(): Promise<Program> {
    const cwd = apps.folderOf('plain');
    const ports = { PORT: `${port}`, ADMIN_PORT: `${port + 3}`, NODE_PORT: `${port + 6}` };
    const env = { ...ports, DATA_DIR: `data/test-${testCount}` };
    const [, ...args] = readManifest(cwd).scripts['cluster']?.split(' ') ?? [];
    // Like a shell's job, the script leads its own process group.
    const program = apps.launch({ file: commandFile(cwd), cwd, env, detached: true }, ...args);
    await program.says('All three nodes are ready.');
    return program;
  }
  const appFile = join(apps.folderOf('plain'), 'src/app.ts');
  beforeAll(() => {
    const original = readFileSync(appFile, 'utf8');
    const report = `for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => console.log('got a signal'));
      process.on('exit', (code) => appendFileSync(\`\${process.env.DATA_DIR}/../exits\`, \`\${code}\`));`;
    writeFileSync(appFile, `import { appendFileSync } from 'node:fs';\n${original}${report}`);
    return () => writeFileSync(appFile, original);
  });
  const readExitCodes = (): string =>
    readFileSync(join(apps.folderOf('plain'), `data/test-${testCount}/exits`), 'utf8');

  test.for([
    ['SIGINT', 'its process group, as Ctrl+C does', -1],
    ['SIGINT', 'the script alone', 1],
    ['SIGTERM', 'its process group', -1],
    ['SIGTERM', 'the script alone', 1],
  ] as const)('each node stops gracefully, once, when %s is sent to %s', async ([signal, , sign]) => {
    const program = await startCluster();
    const closed = once(program.process, 'close');
    process.kill(sign * Number(program.process.pid), signal);
    await program.says('got a signal');
    program.process.kill(signal); // npm forwards the signal too
    expect(await closed).toEqual([0, null]);
    expect(program.output.match(/got a signal/g)).toHaveLength(3);
    expect(readExitCodes()).toBe('000');
  });

  test('the nodes stop gracefully when the script is killed', async () => {
    const program = await startCluster();
    await program.end('SIGKILL');
    await expect.poll(readExitCodes, patiently).toBe('000');
  });
});

test.for(['web', 'postgres'])(
  'the dev script restarts the application "%s" when a file changes, and preserves its data',
  async (name, { skip }) => {
    skip(name === 'postgres' && apps.databaseUrl === undefined);
    const cwd = apps.folderOf(name);
    rmSync(join(cwd, 'dist'), { recursive: true, force: true });
    const [bin = '', command = '', ...args] = readManifest(cwd).scripts['dev']?.split(' ') ?? [];
    const dev = { file: join(apps.installed, '.bin', bin), cwd, env: { HOST: 'x86_64-conda-linux-gnu' } };
    const app = await apps.start(dev, {}, command, '--port', '0', ...args);
    const { program, url } = app;
    await untilReady(app);
    await post(`${url}/carts/dev`, tea[0]);
    if (name === 'web') expect(await (await fetch(`${url}/page.js`)).text()).toContain('A cart holds');

    appendFileSync(join(cwd, 'src/main.ts'), "console.log('The file has changed');\n");
    await program.says('The file has changed');
    expect(await get(`${url}/carts/dev`)).toEqual(tea);
    expect(program.output).toContain('/#key=');

    appendFileSync(join(cwd, '.env'), 'WORD=new\n');
    appendFileSync(join(cwd, 'src/app.ts'), 'console.log(`The word is ${process.env.WORD}`);\n');
    await program.says('The word is new');
  },
);

test('a module that main.ts imports can read a variable from .env at its top level', async () => {
  const cwd = apps.folderOf('edited');
  appendFileSync(join(cwd, '.env'), 'WORD=early\n');
  writeFileSync(join(cwd, 'src/a.ts'), 'console.log(`${process.env.WORD}.`);\nprocess.exit();\n');
  const main = join(cwd, 'src/main.ts');
  writeFileSync(main, readFileSync(main, 'utf8').replace(/^import .* from '\.\//m, "import './a.ts';\n$&"));
  const program = apps.launch({ file: '--import=tsx', cwd, env: {} }, 'src/main.ts');
  await program.says('.\n');
  expect(program.output).toBe('early.\n');
});

test('a type error in a test fails the build', () => {
  writeFileSync(join(apps.folderOf('edited'), 'src/wrong.test.ts'), "export const count: number = 'one';\n");
  expect(() => apps.runScript('edited', 'build')).toThrow(/wrong\.test\.ts.*TS2322/);
});

test('the actor command runs before the first build, and stops if npm has kept one of its options', () => {
  const cwd = apps.folderOf('edited');
  expect(run(cwd, ...npx, '--help')).toContain('Inspect and manage a cluster');
  expect(() =>
    run(cwd, 'npm', 'exec', '--offline', '@actor/serve', 'import', 'all.jsonl', '--dry-run'),
  ).toThrow('npm did not pass on --dry-run');
  expect(() => run(cwd, 'npm', 'run', 'dev', '--port=4000')).toThrow('npm did not pass on --port');
});
