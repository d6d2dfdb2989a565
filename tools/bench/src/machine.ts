// Describes the machine and library versions, which are needed to interpret the results.
import { existsSync, readFileSync } from 'node:fs';
import { cpus, loadavg, release, totalmem, type } from 'node:os';

/** Returns a direct dependency's version. Reads the manifest by path, because `exports` may hide it. */
function version(name: string): string {
  const manifest = new URL(`../node_modules/${name}/package.json`, import.meta.url);
  return existsSync(manifest)
    ? (JSON.parse(readFileSync(manifest, 'utf8')) as { version: string }).version
    : 'not installed';
}

/**
 * Returns the one-minute load average. A value above the CPU count means that other work affected the
 * results.
 */
export const load = (): string => loadavg()[0]?.toFixed(1) ?? 'unknown';

export function machine(): string {
  const [first] = cpus();
  const names = [
    'nact',
    'comedy',
    'moleculer',
    'msgpackr',
    'ws',
    '@dbos-inc/dbos-sdk',
    'pg-boss',
    'bullmq',
    'graphile-worker',
    'fastify',
    'pg',
  ];
  const gib = (totalmem() / 2 ** 30).toFixed(0);
  return [
    `Machine: ${cpus().length} × ${first?.model.trim() ?? 'unknown processor'}, ${gib} GiB, ${type()} ${release()}.`,
    `Versions: Node ${process.versions.node}, ${names.map((name) => `${name} ${version(name)}`).join(', ')}.`,
  ].join('\n');
}
