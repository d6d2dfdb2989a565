// Packs every package as it would be published and has the result judged: publint for the manifest and its files, attw
// for what a user's compiler finds. attw can pack by itself, but with npm, which knows nothing of `publishConfig.exports`.
import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
const bin = (name) => join(root, 'node_modules', '.bin', name);

/** Runs quietly; what a failing tool said is printed. */
function passes(cwd, command, ...args) {
  return new Promise((resolve) => {
    execFile(command, args, { cwd }, (error, stdout, stderr) => {
      if (error) console.error(`${stdout}${stderr}`);
      resolve(!error);
    });
  });
}

async function judge(short) {
  const tarballs = mkdtempSync(join(tmpdir(), 'actor-pack-'));
  const folder = join(root, 'packages', short);
  try {
    if (!(await passes(folder, bin('pnpm'), 'pack', '--pack-destination', tarballs))) return false;
    const [tarball = ''] = readdirSync(tarballs).map((name) => join(tarballs, name));
    const isPublishable = await passes(folder, bin('publint'), '--strict', tarball);
    return (await passes(folder, bin('attw'), tarball, '--profile', 'esm-only')) && isPublishable;
  } finally {
    rmSync(tarballs, { recursive: true, force: true });
  }
}

const waiting = readdirSync(join(root, 'packages')).values();
async function judgeWaiting() {
  for (const short of waiting) {
    const isGood = await judge(short);
    console.log(`${isGood ? 'good' : 'BAD '}  ${short}`);
    if (!isGood) process.exitCode = 1;
  }
}
await Promise.all(Array.from({ length: availableParallelism() }, judgeWaiting));
