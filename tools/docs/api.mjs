// Writes the API report of every entry point to `packages/<name>/etc/<entry>.api.md`. The reports are
// committed, so API changes show up in diffs. With `--check`, fails if a report is out of date.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { CompilerState, Extractor, ExtractorConfig, ExtractorLogLevel } from '@microsoft/api-extractor';

const root = fileURLToPath(new URL('../..', import.meta.url));
const isCheck = process.argv.includes('--check');

/** Yields each package's entry points, with the report name and the path of the type declarations. */
function* entries() {
  for (const short of readdirSync(join(root, 'packages'))) {
    const folder = join(root, 'packages', short);
    if (!existsSync(join(folder, 'package.json'))) continue;
    const { publishConfig } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
    for (const [key, target] of Object.entries(publishConfig.exports))
      if (target.types)
        yield {
          folder,
          types: join(folder, target.types),
          report: key === '.' ? short : `${short}-${key.slice(2)}`,
        };
  }
}

function configure({ folder, types, report }) {
  return ExtractorConfig.prepare({
    packageJsonFullPath: join(folder, 'package.json'),
    configObjectFullPath: undefined,
    configObject: {
      projectFolder: folder,
      mainEntryPointFilePath: types,
      bundledPackages: [],
      newlineKind: 'lf',
      compiler: {
        // The declarations were type-checked by the build, so skip checking them again.
        overrideTsconfig: {
          compilerOptions: {
            target: 'es2023',
            lib: ['es2023', 'esnext.disposable'],
            module: 'nodenext',
            moduleResolution: 'nodenext',
            types: ['node'],
            typeRoots: [join(root, 'node_modules', '@types')],
            skipLibCheck: true,
          },
          files: [types],
        },
      },
      apiReport: {
        enabled: true,
        reportFileName: `${report}.api.md`,
        reportFolder: join(folder, 'etc'),
        reportTempFolder: join(root, 'tools/docs/dist/api'),
      },
      docModel: { enabled: false },
      dtsRollup: { enabled: false },
      tsdocMetadata: { enabled: false },
      messages: {
        compilerMessageReporting: { default: { logLevel: ExtractorLogLevel.Error } },
        extractorMessageReporting: {
          default: { logLevel: ExtractorLogLevel.Warning, addToApiReportFile: true },
          // A member without a release tag is public.
          'ae-missing-release-tag': { logLevel: ExtractorLogLevel.None },
          // The first message lists line numbers, which would change a report without an API change. The
          // second would flag links to other packages.
          'ae-undocumented': { logLevel: ExtractorLogLevel.None },
          'ae-unresolved-link': { logLevel: ExtractorLogLevel.None },
        },
        tsdocMessageReporting: { default: { logLevel: ExtractorLogLevel.None } },
      },
    },
  });
}

function write(entry, compilerState) {
  mkdirSync(join(entry.folder, 'etc'), { recursive: true });
  mkdirSync(join(root, 'tools/docs/dist/api'), { recursive: true });
  const result = Extractor.invoke(configure(entry), {
    compilerState,
    localBuild: !isCheck,
    showVerboseMessages: false,
    messageCallback: (message) => {
      message.handled = message.logLevel !== ExtractorLogLevel.Error;
      // Skip API Extractor's status messages, because clearer ones are printed below.
      if (message.category !== 'console' && message.logLevel === ExtractorLogLevel.Warning)
        console.warn(`${entry.report}: ${message.text}`);
    },
  });
  if (result.apiReportChanged)
    console[isCheck ? 'error' : 'log'](
      isCheck
        ? `${entry.report}: the API differs from its report; run "pnpm api".`
        : `${entry.report}: report written`,
    );
  return result.errorCount === 0 && !(isCheck && result.apiReportChanged);
}

const built = spawnSync(
  join(root, 'node_modules/.bin/tsc'),
  ['-b', ...readdirSync(join(root, 'packages')).map((short) => `packages/${short}`)],
  {
    cwd: root,
    stdio: 'inherit',
  },
);
if (built.status !== 0) process.exit(1);
// All reports share one compiler, because loading the declarations takes longer than writing a report.
const all = [...entries()];
const compilerState = CompilerState.create(configure(all[0]), {
  additionalEntryPoints: all.map(({ types }) => types),
});
let isGood = true;
const expected = new Set();
for (const entry of all) {
  isGood = write(entry, compilerState) && isGood;
  expected.add(join(entry.folder, 'etc', `${entry.report}.api.md`));
}
// Remove or flag reports whose entry point no longer exists.
for (const folder of new Set(all.map((entry) => entry.folder)))
  for (const name of existsSync(join(folder, 'etc')) ? readdirSync(join(folder, 'etc')) : []) {
    const path = join(folder, 'etc', name);
    if (expected.has(path)) continue;
    if (isCheck) console.error(`${path} has no matching entry point. Run "pnpm api" to remove it.`);
    else rmSync(path);
    isGood &&= !isCheck;
  }
process.exit(isGood ? 0 : 1);
