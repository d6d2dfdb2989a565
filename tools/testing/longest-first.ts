// In a new checkout, Vitest knows no durations and starts the largest files first. The longest files
// are small, so they would start last and run on while the other workers are idle.
import { BaseSequencer, type TestSpecification } from 'vitest/node';

const longFiles = [
  /\/(sim\/test\/table\/[^/]+|released\/test\/(data|data-fleet|latest-release)|readme|serve)\.slow\./,
  /\/(nemesis|mutations|bench|seeds|ledger|variants|existing-app|outbox\/guarantees)\.nightly\./,
  /\/(cluster\.sim|lasting|impaired-node|parity-crashes|reminders\/reminders|stalled-disk|outbox-on-stores)\.nightly\./,
  /\/released\/test\/(latest-release|stores|upgrade|programs)\.nightly\./,
  /\/patterns\/test\/([^/]+\.sim|large-group)\.nightly\./,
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
