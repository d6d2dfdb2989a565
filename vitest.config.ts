// A project for each package, for `--project core`. `npm test` uses vitest.quick.config.ts.
import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { integration, unit } from './vitest.shared.ts';

export default defineConfig({
  test: {
    // Left out, one core waits for the others.
    maxWorkers: availableParallelism(),
    projects: [
      '{packages,examples,tools}/*/vitest{,.gossip,.int}.config.ts',
      unit('tidy', { include: ['tools/*.test.ts'] }),
      integration('tools', { include: ['tools/*.int.test.ts'] }),
    ],
  },
});
