// The code samples for lint.slow.test.ts: those that each lint rule must reject, and those that it must allow.

import { join } from 'node:path';

interface Violation {
  readonly why: string;
  readonly file: string;
  readonly code: string;
  readonly rule: string;
}

const violation = (why: string, folder: string, code: string, rule: string): Violation => ({
  why,
  file: join(
    folder,
    `${why
      .toLowerCase()
      .replace(/[^a-z0-9]+/g, '-')
      .replace(/^-|-$/g, '')}.ts`,
  ),
  code,
  rule,
});

const cluster = 'packages/cluster/src';
const core = 'packages/core/src';
export const plugin = 'packages/transport-x/src';
const runtimeViolation = (why: string, code: string, rule: string): Violation =>
  violation(why, cluster, code, rule);
const globals = 'eslint(no-restricted-globals)';
const properties = 'eslint(no-restricted-properties)';
const imports = 'eslint(no-restricted-imports)';
const nodeModules = 'import(no-nodejs-modules)';

export const violations: readonly Violation[] = [
  runtimeViolation('Date.now', 'export const a = Date.now();', globals),
  runtimeViolation('new Date', 'export const a = new Date();', globals),
  runtimeViolation('performance', 'export const a = performance.now();', globals),
  runtimeViolation('process.hrtime', 'export const a = process.hrtime();', globals),
  runtimeViolation('process.nextTick', 'process.nextTick(() => {});', globals),
  runtimeViolation('setTimeout', 'setTimeout(() => {}, 1);', globals),
  runtimeViolation('setInterval', 'setInterval(() => {}, 1);', globals),
  runtimeViolation('setImmediate', 'setImmediate(() => {});', globals),
  runtimeViolation('globalThis.setTimeout', 'globalThis.setTimeout(() => {}, 1);', globals),
  runtimeViolation('global.setImmediate', 'global.setImmediate(() => {});', globals),
  runtimeViolation('queueMicrotask', 'queueMicrotask(() => {});', globals),
  runtimeViolation(
    'timers promises',
    "import { setTimeout as sleep } from 'node:timers/promises';\nsleep(1);",
    nodeModules,
  ),
  runtimeViolation(
    'timers',
    "import { setTimeout as later } from 'node:timers';\nlater(() => {}, 1);",
    nodeModules,
  ),
  runtimeViolation(
    'bare timers',
    "import { setTimeout as later } from 'timers';\nlater(() => {}, 1);",
    nodeModules,
  ),
  runtimeViolation('AbortSignal.timeout', 'export const a = AbortSignal.timeout(5);', properties),
  runtimeViolation('Math.random', 'export const a = Math.random();', properties),
  runtimeViolation('web crypto', 'export const a = crypto.getRandomValues(new Uint8Array(1));', globals),
  runtimeViolation(
    'crypto randomBytes',
    "import { randomBytes } from 'node:crypto';\nexport const a = randomBytes(1);",
    imports,
  ),
  runtimeViolation(
    'crypto randomUUID',
    "import { randomUUID } from 'node:crypto';\nexport const a = randomUUID();",
    imports,
  ),
  runtimeViolation(
    'crypto by namespace',
    "import * as c from 'node:crypto';\nexport const a = c.randomInt(2);",
    imports,
  ),
  runtimeViolation(
    'crypto by default',
    "import c from 'node:crypto';\nexport const a = c.randomInt(2);",
    imports,
  ),
  runtimeViolation(
    'crypto without prefix',
    "import { randomBytes } from 'crypto';\nexport const a = randomBytes(1);",
    nodeModules,
  ),
  runtimeViolation(
    'asynchronous crypto',
    "import { hkdf } from 'node:crypto';\nexport const a = hkdf;",
    imports,
  ),
  runtimeViolation('asynchronous zlib', "import { gzip } from 'node:zlib';\nexport const a = gzip;", imports),
  runtimeViolation(
    'monitorEventLoopDelay',
    "import { monitorEventLoopDelay } from 'node:perf_hooks';\nmonitorEventLoopDelay();",
    nodeModules,
  ),
  runtimeViolation(
    'AsyncLocalStorage',
    "import { AsyncLocalStorage } from 'node:async_hooks';\nexport const a = new AsyncLocalStorage();",
    nodeModules,
  ),
  runtimeViolation(
    'files',
    "import { readFileSync } from 'node:fs';\nexport const a = readFileSync;",
    nodeModules,
  ),
  runtimeViolation(
    'datagrams',
    "import { createSocket } from 'node:dgram';\nexport const a = createSocket;",
    nodeModules,
  ),
  runtimeViolation('WeakRef', 'export const a = new WeakRef({});', globals),
  runtimeViolation('FinalizationRegistry', 'export const a = new FinalizationRegistry(() => {});', globals),
  runtimeViolation(
    'socket.setTimeout',
    "import { connect } from 'node:net';\nconst s = connect(1);\ns.setTimeout(5);",
    properties,
  ),
  runtimeViolation(
    'getBuiltinModule',
    "declare const p: { getBuiltinModule(n: string): unknown };\nexport const a = p.getBuiltinModule('fs');",
    properties,
  ),
  violation(
    'a backend in the entry point of serve',
    'packages/serve/src',
    "export * from './raft/index.ts';",
    imports,
  ),
  violation(
    'an optional peer in the entry point of serve',
    'packages/serve/src',
    "export * from '@actor/raft';",
    imports,
  ),
  violation(
    'an internal API in a pattern',
    'packages/patterns/src',
    "export * from '@actor/core/internal';",
    imports,
  ),
  violation(
    'an internal API in @actor/ai',
    'packages/ai/src',
    "export * from '@actor/core/internal';",
    imports,
  ),
  violation('Date.now in core', core, 'export const a = Date.now();', globals),
  violation('Date.now in the testkit of core', `${core}/testkit`, 'export const a = Date.now();', globals),
  violation('Math.random in a plugin', plugin, 'export const a = Math.random();', properties),

  violation(
    'a plugin imports the cluster',
    plugin,
    "import { a } from '@actor/cluster';\nexport const b = a;",
    imports,
  ),
  violation(
    'a plugin imports a plugin',
    plugin,
    "import { a } from '@actor/transport-memory';\nexport const b = a;",
    imports,
  ),
  violation(
    'a plugin imports a type of a plugin',
    plugin,
    "import type { A } from '@actor/raft';\nexport type B = A;",
    imports,
  ),
  violation(
    'a plugin imports the internals of core',
    plugin,
    "export { a } from '@actor/core/internal';",
    imports,
  ),
  violation('a plugin re-exports a plugin', plugin, "export { a } from '@actor/raft';", imports),
  violation(
    'a plugin imports the conformance suites',
    plugin,
    "import { a } from '@actor/core/testkit';\nexport const b = a;",
    imports,
  ),
  violation(
    'the cluster imports a plugin',
    cluster,
    "import { tcp } from '@actor/transport-tcp';\nexport const a = tcp;",
    imports,
  ),
  violation(
    'the cluster imports the conformance suites',
    cluster,
    "import { a } from '@actor/core/testkit';\nexport const b = a;",
    imports,
  ),
  violation(
    'the cluster imports an unlisted library',
    cluster,
    "import a from 'lodash';\nexport const b = a;",
    imports,
  ),
  violation(
    'core imports the cluster',
    core,
    "import { a } from '@actor/cluster';\nexport const b = a;",
    imports,
  ),
  violation(
    'a plugin imports a plugin by relative path',
    plugin,
    "export * from '../../raft/src/index.ts';",
    imports,
  ),
  violation(
    'the cluster imports a plugin by relative path',
    cluster,
    "export * from '../../raft/src/index.ts';",
    imports,
  ),
  violation('core imports its testkit', core, "export * from './testkit/index.ts';", imports),
  violation(
    'core imports its testkit from a subfolder',
    `${core}/plugin`,
    "export * from '../testkit/x.ts';",
    imports,
  ),
  violation(
    'core imports a library',
    core,
    "import { pack } from 'msgpackr';\nexport const b = pack;",
    imports,
  ),
  violation(
    'core imports Node',
    core,
    "import { isIP } from 'node:net';\nexport const a = isIP;",
    nodeModules,
  ),
  violation('plugin imports the kernel', `${core}/plugin`, "export * from '../kernel/bridge.ts';", imports),
  ...(
    [
      ['packages/workflow/src/replay', '../steps'],
      ['packages/workflow/src/runs', '..'],
    ] as const
  ).map(([folder, form]) =>
    violation(`${folder} imports ${form}`, folder, `export type { A } from '${form}/a.ts';`, imports),
  ),
  violation('the kernel imports the cells', `${core}/kernel`, "export * from '../cell/cell.ts';", imports),
  violation(
    'a contract imports a type of the kernel',
    `${core}/contract`,
    "import type { Kernel } from '../kernel/kernel.ts';\nexport type A = Kernel;",
    imports,
  ),
  violation(
    'remoting imports the entities',
    `${cluster}/clustering/remoting`,
    "export * from '../../entity-engine/entities/entities.ts';",
    imports,
  ),
  violation(
    'the testkit imports a plugin',
    'packages/testkit/src',
    "import { tcp } from '@actor/transport-tcp';\nexport const a = tcp;",
    imports,
  ),
  violation(
    'a pure core is asynchronous',
    'packages/raft/src/core',
    'export async function f() {\n  await g();\n}\ndeclare function g(): Promise<void>;',
    'oxc(no-async-await)',
  ),
  violation(
    'a pure core imports Node',
    'packages/gossip/src/core',
    "import { isIP } from 'node:net';\nexport const a = isIP;",
    nodeModules,
  ),

  violation('any', plugin, 'export const a = (b: any): unknown => b;', 'typescript(no-explicit-any)'),
  violation('ts-ignore', plugin, '// @ts-ignore because\nexport const a = 1;', 'typescript(ban-ts-comment)'),
  violation(
    'ts-expect-error in a source',
    plugin,
    '// @ts-expect-error because\nexport const a: string = 1;',
    'typescript(ban-ts-comment)',
  ),
  violation('a default export', plugin, 'export default 1;', 'import(no-default-export)'),
  violation('console', plugin, "console.log('x');", 'eslint(no-console)'),
  violation('a mutable export', plugin, 'export let a = 1;\na = 2;', 'import(no-mutable-exports)'),
  violation('a file of 501 lines', plugin, 'export {};\n' + 'void 0;\n'.repeat(500), 'eslint(max-lines)'),
  violation(
    'a function of 71 lines',
    plugin,
    `export function f(): void {\n${'void 0;\n'.repeat(69)}}`,
    'eslint(max-lines-per-function)',
  ),
  {
    why: 'a name that is not kebab case',
    file: `${plugin}/CamelCase.ts`,
    code: 'export {};',
    rule: 'unicorn(filename-case)',
  },
  violation(
    'a floating promise',
    plugin,
    'declare function f(): Promise<void>;\nf();',
    'typescript(no-floating-promises)',
  ),
  violation(
    'an async callback where void is expected',
    plugin,
    'declare function f(g: () => void): void;\nf(async () => {});',
    'typescript(no-misused-promises)',
  ),
  violation(
    'a thrown string',
    plugin,
    "export const f = (): never => {\n  throw 'x';\n};",
    'typescript(only-throw-error)',
  ),
  violation(
    'a switch that is not exhaustive',
    plugin,
    "export function f(a: 'x' | 'y'): void {\n  switch (a) {\n    case 'x':\n      break;\n  }\n}",
    'typescript(switch-exhaustiveness-check)',
  ),
  violation(
    'an unsafe assignment from JSON.parse',
    plugin,
    "export const a: { b: number } = JSON.parse('{}');",
    'typescript(no-unsafe-assignment)',
  ),
  violation(
    'an unused disable comment',
    plugin,
    '// oxlint-disable-next-line no-console\nexport const a = 1;',
    'unused-directive',
  ),

  {
    why: 'a sleep in a unit test',
    file: 'packages/transport-x/test/sleep.test.ts',
    code: 'setTimeout(() => {}, 1);',
    rule: globals,
  },
  {
    why: 'a socket in a unit test',
    file: 'packages/transport-x/test/socket.test.ts',
    code: "import { connect } from 'node:net';\nconnect(1);",
    rule: imports,
  },
  {
    why: 'a focused test',
    file: 'packages/transport-x/test/focus.test.ts',
    code: "import { test } from 'vitest';\ntest.only('x', () => {});",
    rule: 'vitest(no-focused-tests)',
  },
];

/** Code that the lint rules must allow. */
export const allowed: readonly (readonly [file: string, code: string])[] = [
  [
    `${core}/system-runtime.ts`,
    "import { performance } from 'node:perf_hooks';\nexport const now = (): number => performance.now() + Date.now();\nsetTimeout(() => {}, 1);",
  ],
  [
    `${core}/testkit/assertions.ts`,
    "import assert from 'node:assert/strict';\nexport const f = (a: unknown): void => assert.ok(a);",
  ],
  [
    `${cluster}/msgpack.ts`,
    "import { Cron } from 'croner';\nimport { pino } from 'pino';\nimport { a } from '@actor/core';\nimport { b } from './b.ts';\nimport { c } from '../c.ts';\nexport const x = [Cron, pino, a, b, c];",
  ],
  [
    `${plugin}/socket.ts`,
    "import { connect } from 'node:net';\nimport { createHash, hkdfSync } from 'node:crypto';\nimport type { KeyObject } from 'node:crypto';\nimport { a } from '@actor/core';\nimport third from 'third-party';\nexport const x: readonly unknown[] = [connect, createHash, hkdfSync, a, third];\nexport type K = KeyObject;",
  ],
  [`${cluster}/entity-engine/own-writes/state.ts`, "export * from '../persistence/entity-state.ts';"],
  [`${core}/plugin/index.ts`, "export * from '../kernel/bridge.ts';"],
  ...[cluster, plugin, 'packages/ops/src', 'packages/testkit/src'].map(
    (folder) => [`${folder}/plugin-entry.ts`, "export { pause } from '@actor/core/plugin';"] as const,
  ),
  [
    'packages/transport-x/test/real.int.test.ts',
    "import { connect } from 'node:net';\nsetTimeout(() => connect(1), 1);",
  ],
  [
    'packages/transport-x/test/types.test.ts',
    '// @ts-expect-error a string is no number\nexport const a: number = String(1);',
  ],
];
