// In a new checkout, Vitest knows no durations and starts the largest files first. The longest nightly files
// are small, so they would start last and run on while the other workers are idle.
import { BaseSequencer, type TestSpecification } from 'vitest/node';

const longFiles =
  /\/(nemesis|mutations|bench|all-releases|sim\/test\/seeds|patterns\/test\/[^/]+)\.nightly\./;

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const rank = ({ moduleId }: TestSpecification): number => (longFiles.test(moduleId) ? 0 : 1);
    return [...new Set(sorted.map(({ project }) => project))].flatMap((project) =>
      sorted.filter((file) => file.project === project).toSorted((a, b) => rank(a) - rank(b)),
    );
  }
}
