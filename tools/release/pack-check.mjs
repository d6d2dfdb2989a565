// Packs every package as it would be published and checks the tarballs: publint for the manifest and its files, attw for the types
// that a user's compiler finds. Both run in this process, because starting them for each package takes longer than the checks.
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkPackage, createPackageFromTarballData } from '@arethetypeswrong/core';
import { problemKindInfo } from '@arethetypeswrong/core/problems';
import { publint } from 'publint';
import { formatMessage } from 'publint/utils';
import { packPackages } from './pack-packages.mjs';

// Neither tool knows that Node.js gives `require()` the ES modules, so both report the ES module types as wrong
// for the CommonJS files. A second set of types would make each class incompatible with itself.
const isAboutRequire = ({ code, args }) =>
  code === 'EXPORTS_TYPES_INVALID_FORMAT' && args.condition === 'require';
const isAboutCommonJsFile = ({ kind, implementationFileName }) =>
  kind === 'FalseESM' && implementationFileName.includes('/dist/cjs/');
/** `"module": "node16"` can't import an ES module from CommonJS. `nodenext` can. */
const unsupportedResolutions = new Set(['node16-cjs']);

async function manifestProblems(bytes) {
  const { messages, pkg } = await publint({ pack: { tarball: bytes.buffer }, strict: true });
  return messages
    .filter((message) => message.type === 'error' && !isAboutRequire(message))
    .map((message) => formatMessage(message, pkg));
}

async function typeProblems(bytes) {
  const analysis = await checkPackage(createPackageFromTarballData(bytes));
  if (!analysis.types) return ['The package has no types.'];
  return analysis.problems
    .filter((problem) => !unsupportedResolutions.has(problem.resolutionKind) && !isAboutCommonJsFile(problem))
    .map((problem) => `${problemKindInfo[problem.kind].title}: ${JSON.stringify(problem)}`);
}

const folder = mkdtempSync(join(tmpdir(), 'actor-pack-'));
try {
  packPackages(folder);
  for (const name of readdirSync(folder)) {
    const bytes = new Uint8Array(readFileSync(join(folder, name)));
    const problems = [...(await manifestProblems(bytes)), ...(await typeProblems(bytes))];
    console.log([`${problems.length === 0 ? 'good' : 'BAD '}  ${name}`, ...problems].join('\n      '));
    if (problems.length > 0) process.exitCode = 1;
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}
