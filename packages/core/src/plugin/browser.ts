// The part of `@actor/core/plugin` that a page needs. Bundlers for browsers and React Native use
// this file instead of the full entry point, whose type declarations it shares.
export { attemptMinMs, backoffMs, withJitter } from '../async/backoff.ts';
export { TaggedJson } from '../values/tagged-json.ts';
export { hasFieldsForCaller, messageOf } from '../thrown.ts';
export { conform } from '../contract/standard-schema.ts';
export { optionsError } from '../options/issue.ts';
export * as optionRules from '../options/rules.ts';
export { OptionTable } from '../options/table.ts';
export { upgradeHint } from '../options/upgrade-steps.ts';
