// Orders the test files of a run.
import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** Files that take a minute or more although they are small. */
const slowFiles = [
  'packages/transport-tcp/test/conformance.int.test.ts',
  'tools/nemesis/test/nemesis.long.int.test.ts',
  'tools/released/test/programs.int.test.ts',
];

/** In a fresh clone, Vitest runs the smallest files last. A slow one would then leave the other workers idle. */
export class SlowFilesFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number =>
      slowFiles.some((path) => moduleId.endsWith(path)) ? 0 : 1;
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b));
  }
}
