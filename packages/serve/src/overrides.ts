// Merges options. An option that is `undefined` counts as omitted, as it does in every other package.

import type { Overrides } from '@actor/core';

export const withOverrides = <T extends object>(defaults: T, overrides: Overrides<T> = {}): T => ({
  ...defaults,
  ...Object.fromEntries(Object.entries(overrides).filter(([, value]) => value !== undefined)),
});
