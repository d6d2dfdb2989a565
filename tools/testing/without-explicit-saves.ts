// A Vitest project that runs the tests of plain actors and of `durable()` without the code of explicit saves.
import type { Plugin } from 'vitest/config';
import { fromSource, type Project } from './projects.ts';

const stub = `
  const fail = () => { throw new Error('Explicit saves are switched off.'); };
  export class ExplicitSaveCell { constructor() { fail(); } }
  export const ExplicitSaveState = { load: fail };`;

/** Replaces every file in the `explicit-saves` folders. */
const switchOff: Plugin = {
  name: 'without-explicit-saves',
  enforce: 'pre',
  load: (id) => (id.includes('/src/') && id.includes('/explicit-saves/') ? stub : undefined),
};

export const withoutExplicitSaves = (): Project =>
  fromSource(
    'without-explicit-saves',
    {
      include: [
        'packages/core/test/{,views/}*.test.ts',
        'packages/cluster/test/durable/*.test.ts',
        'packages/testkit/test/durable.test.ts',
      ],
      // entity-binding.test.ts tests `ctx.save()`.
      exclude: ['**/*.{slow,nightly,int}.*', '**/entity-binding.test.ts'],
    },
    [switchOff],
  );
