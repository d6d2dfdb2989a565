// The configuration of `pnpm test:long`: the tests tagged `long`, and the `*.long.int.test.ts` files that are not nightly.
import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { mostlyWaiting, testsTagged } from './vitest.built.ts';
import { integration, nightlyFiles } from './vitest.shared.ts';

/** Files that take a minute or more although they are small. */
const slowFiles = [
  'packages/transport-tcp/test/conformance.int.test.ts',
  'tools/nemesis/test/nemesis.long.int.test.ts',
  'tools/released/test/programs.int.test.ts',
];

/** In a fresh clone, Vitest runs the smallest files last. A slow one would then leave the other workers idle. */
class SlowFilesFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number =>
      slowFiles.some((path) => moduleId.endsWith(path)) ? 0 : 1;
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b));
  }
}

export default defineConfig({
  test: {
    maxWorkers: availableParallelism(),
    sequence: { sequencer: SlowFilesFirst },
    projects: [
      integration('long', {
        include: ['{packages,examples,tools}/*/test/**/*.long.int.test.ts'],
        // Run the `tools/released` tests with `pnpm --filter tool-released test:int`.
        exclude: ['tools/released/**', ...nightlyFiles],
        ...mostlyWaiting,
      }),
      ...testsTagged('long'),
    ],
  },
});
