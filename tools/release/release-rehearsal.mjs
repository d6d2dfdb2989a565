// Rehearses two releases in a copy of the repository, with the commands of the release workflow and a registry
// on loopback: first the pending changesets, then a patch release of core alone. It then builds and tests a
// generated application. Run it before the first release and after packaging changes.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { startRegistry } from './loopback-registry.mjs';
import { readManifests } from './manifests.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'actor-release-'));
const copy = join(folder, 'repository');
const printHeading = (text) => console.log(`\n== ${text}`);

/** Runs a shell command and returns its output. If it fails, rejects with that output. */
function run(cwd, env, command) {
  console.log(`$ ${command}`);
  return new Promise((resolve, reject) => {
    const child = spawn(command, { cwd, env, shell: true, stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
    child.on('error', reject);
    child.on('close', (code) =>
      code === 0 ? resolve(output) : reject(new Error(`${command} exited with code ${code}\n${output}`)),
    );
  });
}

const workflow = readFileSync(join(root, '.github/workflows/release.yml'), 'utf8');
/** Returns the first command of the release workflow with the given key. */
function workflowCommand(key) {
  const command = new RegExp(`^[ -]+${key}: (.+)$`, 'm').exec(workflow)?.[1];
  assert.ok(command, `The release workflow has no "${key}" command.`);
  return command;
}

const registry = await startRegistry();
// Drop the settings that pnpm passes to its scripts, so that npm and the generator behave as they do for a user.
const inherited = Object.entries(process.env).filter(
  ([name]) => !/^(npm_(?!config_(registry|userconfig|cache)$)|GITHUB_)/.test(name),
);
const userEnv = { ...Object.fromEntries(inherited), CI: 'true' };
// Use a separate npm config, so that the user's real credentials and registry can't be used.
const npmrc = join(folder, '.npmrc');
writeFileSync(npmrc, `registry=${registry.url}\n${registry.url.replace('http:', '')}:_authToken=rehearsal\n`);
const workflowEnv = {
  ...Object.fromEntries(inherited.filter(([name]) => !/^npm_/i.test(name))),
  CI: 'true',
  TURBO_TELEMETRY_DISABLED: '1',
  PATH: join(copy, 'node_modules', '.bin') + delimiter + process.env.PATH,
  npm_config_userconfig: npmrc,
  npm_config_registry: registry.url,
  // Provenance needs the identity of a GitHub Actions run.
  NPM_CONFIG_PROVENANCE: 'false',
  GIT_AUTHOR_NAME: 'rehearsal',
  GIT_AUTHOR_EMAIL: 'rehearsal@invalid',
  GIT_COMMITTER_NAME: 'rehearsal',
  GIT_COMMITTER_EMAIL: 'rehearsal@invalid',
};
const inCopy = (command) => run(copy, workflowEnv, command);
const commit = (subject) => inCopy(`git add -A && git commit -qm ${subject}`);
const setUp = () => run(copy, userEnv, workflowCommand('run'));
const nameOf = (published) => published.slice(0, published.lastIndexOf('@'));

async function copyRepository() {
  const files = await run(root, userEnv, 'git ls-files -z --cached --others --exclude-standard');
  for (const file of files.split('\0').filter(Boolean))
    if (existsSync(join(root, file))) cpSync(join(root, file), join(copy, file));
  await inCopy('git init -q -b main');
  await setUp();
  if (readManifests(copy).some(({ repository }) => repository === undefined)) {
    await assert.rejects(inCopy(workflowCommand('publish')), /has no "repository.url"/);
    console.log('Publishing is refused until the manifests name a repository. The copy uses a placeholder.');
    await inCopy('node tools/release/repository.mjs https://example.invalid/owner/name');
  }
}

/** Adds a changeset for the packages, runs both passes of the workflow, and returns what was published. */
async function release(names, bump = 'minor') {
  const header = names.map((name) => `'${name}': ${bump}\n`).join('');
  writeFileSync(join(copy, '.changeset', 'rehearsal.md'), `---\n${header}---\n\nRehearsal.\n`);
  await commit('change');
  await inCopy(workflowCommand('version'));
  await commit('version');
  // The workflow starts again after the merge, and its installation fails if the lockfile is out of date.
  await setUp();
  const countBefore = registry.versions().length;
  await inCopy(workflowCommand('publish'));
  const published = registry.versions().slice(countBefore);
  console.log(published.join('\n'));
  return published;
}

/** Runs a user's command, with the `@actor` packages from the local registry and all others from the default one. */
function asUser(name, command) {
  const cwd = join(folder, 'user', name);
  mkdirSync(cwd, { recursive: true });
  // A separate cache keeps the rehearsed versions out of the user's own.
  const cache = join(folder, 'cache');
  return run(
    cwd,
    { ...userEnv, npm_config_cache: cache },
    command.replace(/^npm /, `npm --@actor:registry=${registry.url} `),
  );
}

async function assertOneCore(name, expected) {
  const copies = JSON.parse(await asUser(name, 'npm query "#@actor/core" --silent'));
  assert.deepEqual(
    copies.map(({ pkgid }) => pkgid),
    [expected],
  );
}

try {
  printHeading('copying the repository');
  await copyRepository();

  printHeading('releasing every package');
  const names = readManifests(copy).map(({ name }) => name);
  const first = await release(names);
  assert.deepEqual(new Set(first.map(nameOf)), new Set(names));
  await asUser('existing', 'npm init --yes');
  await asUser('existing', `npm install --ignore-scripts ${names.join(' ')}`);

  printHeading('releasing core alone');
  const second = await release(['@actor/core'], 'patch');
  const core = second.find((published) => nameOf(published) === '@actor/core');
  assert.deepEqual(second.map(nameOf), ['@actor/core']);
  const tags = (await inCopy('git tag')).trim().split('\n');
  assert.deepEqual(new Set(tags), new Set([...first, ...second]));

  printHeading('upgrading an existing application');
  await asUser('existing', `npm install --ignore-scripts ${core}`);
  await assertOneCore('existing', core);
  const imports = names.filter((name) => name !== '@actor/create').map((name) => `import '${name}';\n`);
  writeFileSync(join(folder, 'user', 'existing', 'main.mjs'), imports.join(''));
  await asUser('existing', 'node main.mjs');

  printHeading('building a generated application');
  await asUser('.', 'npm create --yes @actor shop -- --web --workflow');
  await asUser('shop', 'npm install');
  await assertOneCore('shop', core);
  await asUser('shop', 'npm run build');
  await asUser('shop', 'npm test');

  printHeading(`${first.length + second.length} versions were published to the local registry and tagged`);
} finally {
  await registry.stop();
  rmSync(folder, { recursive: true, force: true });
}
