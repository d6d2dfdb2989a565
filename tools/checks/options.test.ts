// Checks that every optional property in the API reports accepts
// `undefined`. Applications pass options through, and with `exactOptionalPropertyTypes` the compiler
// distinguishes an undefined option from a missing one.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { exists, packages, read, root } from '../workspace.ts';

/** Types that aren't options: values that applications receive, and interfaces that plugins implement. */
const exempt = new Set([
  ...['ClusterEvent', 'MembershipEvent', 'Observation', 'Accusation', 'LogDamage', 'SchemaIssue'],
  ...['NodeInfo', 'AddressRecord', 'SrvRecord', 'LogWrite', 'ConfigChange', 'DirectoryLock', 'PluginContext'],
  ...['Discovery', 'Membership', 'LogStorage', 'StandardSchema', 'Tenant'],
  ...['ActorError', 'ErrorData', 'ErrorHead'],
  // An undefined bound or prefix would widen a query, so these filters reject it.
  ...['FieldRange', 'FindQuery'],
  // These are derived from other types that already accept undefined.
  ...['MigrationsTo', 'EtcdSettings', 'SpawnArguments', 'SingletonOptions'],
]);

interface Option {
  readonly owner: string;
  readonly name: string;
  readonly type: string;
}

/** Yields every optional property in a report, with the declaration that contains it. */
function* optionsIn(report: string): Iterable<Option> {
  let owner = '';
  const lines = report.split('\n');
  for (const [at, line] of lines.entries()) {
    owner = /^(?:export )?(?:interface|class|type|function) ([\w$]+)/.exec(line)?.[1] ?? owner;
    const [, indent, name] = /^( +)(?:readonly )?([\w$]+)\?: /.exec(line) ?? [];
    if (indent === undefined || name === undefined) continue;
    // A property's type ends on its own line, or at the last closing brace with the same indentation.
    const isWhole = line.endsWith(';');
    const rest = lines.slice(at + 1);
    const last = isWhole ? -1 : rest.findIndex((next) => next.startsWith(`${indent}}`) && next.endsWith(';'));
    yield { owner, name, type: [line, ...rest.slice(0, last + 1)].join('\n') };
  }
}

const reports = packages
  .filter(({ path }) => exists(`${path}/etc`))
  .flatMap(({ path }) => readdirSync(join(root, path, 'etc')).map((name) => `${path}/etc/${name}`));

test.each(reports)('every option in %s accepts undefined', (path) => {
  const refusing = [...optionsIn(read(path))].filter(
    ({ owner, type }) =>
      !exempt.has(owner) && (!/\bundefined;$|: unknown;$/.test(type) || type.includes('Partial<')),
  );
  expect(refusing.map(({ owner, name }) => `${owner}.${name}`)).toEqual([]);
});

test('the parser finds more than 200 options in the API reports', () => {
  expect(reports.flatMap((path) => [...optionsIn(read(path))]).length).toBeGreaterThan(200);
});
