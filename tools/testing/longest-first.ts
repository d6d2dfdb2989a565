// In a new checkout, Vitest knows no durations and starts the largest files first. The longest nightly files
// are small, so they would start last and run on while the other workers are idle.
import { BaseSequencer, type TestSpecification } from 'vitest/node';

const longFiles = [
  /\/(nemesis|mutations|bench|seeds|cluster\.sim|planned\.sim|outbox\/guarantees|bad-disk\/random)\.nightly\./,
  /\/released\/test\/(all-releases|stores|upgrade|programs|outbox-on-stores)\.nightly\./,
  /\/sim\/test\/(disk|transport)\.nightly\./,
  /\/patterns\/test\/[^/]+\.nightly\./,
  /\/(sim\/test\/(containment|table\/[^/]+)|workflow\/test\/schedules\.sim)\.slow\./,
];

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const rank = ({ moduleId }: TestSpecification): number =>
      longFiles.some((pattern) => pattern.test(moduleId)) ? 0 : 1;
    return [...new Set(sorted.map(({ project }) => project))].flatMap((project) =>
      sorted.filter((file) => file.project === project).toSorted((a, b) => rank(a) - rank(b)),
    );
  }
}
