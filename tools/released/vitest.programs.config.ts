// The tests of a release, which import the built packages by their names as users do.
import { defineConfig } from 'vitest/config';

/** These read sources and fixtures of their release, which a user does not have. */
const ofSources = '**/{browser,page-script,recipes,released,size}.test.ts';

export default defineConfig({
  test: {
    exclude: ['**/*.int.test.ts', '**/node_modules/**', ofSources],
    testTimeout: 60_000,
    hookTimeout: 60_000,
  },
});
