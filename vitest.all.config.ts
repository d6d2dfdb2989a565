// Runs tests against the sources, including those tagged `long`: for `pnpm coverage`, `test:unit`, `test:sim` and `test:int`. The unit tests
// of all packages are one project, so that the workers load the sources once, and code that is warm for one package is warm for the next.
import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { integration, unit } from './vitest.shared.ts';

export default defineConfig({
  test: {
    // Left out, one core waits for the others.
    maxWorkers: availableParallelism(),
    projects: [
      unit('all', {
        include: ['{packages,examples,tools}/*/test/**/*.test.ts', 'tools/*.test.ts'],
        exclude: ['**/*.{int,sim}.test.ts'],
      }),
      unit('sim', { include: ['{packages,examples}/*/test/**/*.sim.test.ts'] }),
      'packages/cluster/vitest.gossip.config.ts',
      // Their real timers and processes are measured: the files of a package share a worker, and no more do.
      '{packages,examples}/*/vitest.int.config.ts',
      integration('tools', {
        include: ['tools/*.int.test.ts', 'tools/*/test/*.int.test.ts'],
      }),
    ],
    coverage: {
      provider: 'v8',
      include: ['packages/*/src/**/*.ts'],
      // Run in a browser, as one script.
      exclude: ['packages/ops/src/page/{client,elements,findings-view,panel-view,script}.ts'],
      thresholds: { lines: 95, branches: 90 },
    },
  },
});
