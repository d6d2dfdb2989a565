// Runs a temporary PostgreSQL server, and prints one line of JSON: `{ "connectionString": … }`,
// `{ "why": … }` if PostgreSQL is not available, or `{ "error": … }` with its log if it fails to start. The
// data is stored below the given directory, or else the temp directory. The server stops when stdin closes,
// so it never outlives its parent.
//
// An input line such as `{ "downMs": 1000, "isCrash": true }` restarts the server, after which such a line is
// printed again.
import { spawn, spawnSync } from 'node:child_process';
import { chownSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { findPostgres } from './servers/postgres.mjs';

const { folder, libraries = '', user, why } = findPostgres();
if (folder === undefined) {
  console.log(JSON.stringify({ why }));
  process.exit(0);
}

function fail(log) {
  console.log(JSON.stringify({ error: `PostgreSQL failed to start:\n${log}` }));
  process.exit(1);
}

process.on('uncaughtException', (error) => fail(error.message));

function makeDir(parent) {
  const made = mkdtempSync(join(parent, 'actor-pg-'));
  process.on('exit', () => rmSync(made, { recursive: true, force: true }));
  if (user?.uid !== undefined) chownSync(made, user.uid, user.gid);
  return made;
}

const dir = makeDir(process.argv[2] ?? tmpdir());
// The path of a Unix socket is limited to about 100 bytes, which the given directory may exceed.
const socketDir = makeDir(tmpdir());
const data = join(dir, 'data');
const options = { ...user, cwd: dir, env: { PATH: process.env.PATH, LD_LIBRARY_PATH: libraries } };
const initdbArgs = ['-D', data, '-U', 'actor', '-A', 'trust', '-E', 'UTF8', '--locale=C'];
const initdb = spawnSync(join(folder, 'initdb'), initdbArgs, { ...options, encoding: 'utf8' });
if (initdb.status !== 0) fail(initdb.error?.message ?? initdb.stderr);

const settings = ['-c', 'listen_addresses=', '-c', `unix_socket_directories=${socketDir}`];
const connectionString = `postgres:///postgres?host=${encodeURIComponent(socketDir)}&user=actor`;
/** The downtime of the restart in progress, or undefined if there is none. */
let downMs;

function start() {
  const started = spawn(join(folder, 'postgres'), ['-D', data, ...settings], {
    ...options,
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let serverLog = '';
  const isReady = () => serverLog.includes('ready to accept');
  started.stderr.on('data', (bytes) => {
    if (isReady()) return;
    serverLog += bytes;
    if (isReady()) console.log(JSON.stringify({ connectionString }));
  });
  started.once('close', (code) => {
    if (!isReady() && !started.killed) fail(serverLog);
    if (downMs === undefined) process.exit(code ?? 1);
    setTimeout(() => (server = start()), downMs);
    downMs = undefined;
  });
  return started;
}

function stop() {
  downMs = undefined;
  if (!server.kill('SIGINT')) process.exit(0);
}

let server = start();
createInterface(process.stdin)
  .on('line', (line) => {
    const restart = JSON.parse(line);
    downMs = restart.downMs;
    server.kill(restart.isCrash ? 'SIGQUIT' : 'SIGINT');
  })
  .once('close', stop);
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, stop);
