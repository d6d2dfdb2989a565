// Tests which commands are refused under npm. `commands.nightly.int.test.ts` runs the real npm.

import { expect, test } from 'vitest';
import { findLostOption } from '../src/cli/npm-options.ts';

const npx = { npm_config_user_agent: 'npm/11.0.0 node/v24.0.0', npm_command: 'exec', npm_config_yes: 'true' };
const script = { ...npx, npm_command: 'run-script' };
const command = (...names: string[]) => ({
  options: names.map((name) => ({ name: () => name })),
  commands: [],
});
const program = { ...command('json'), commands: [command('verify', 'dry-run', 'yes', 'key')] };
const call = 'entities call wallet ada add 500';

test.each([
  [call, {}],
  [call, { ...script, npm_config_user_agent: 'pnpm/10.0.0 npm/? node/v24.0.0' }],
  [`${call} --key a`, npx],
  ['import ada.jsonl --dry-run', npx],
  ['dev src/main.ts', script],
  ['cluster src/main.ts', script],
])('"%s" runs with %j', (line, env) => {
  expect(findLostOption(line.split(' '), env, program)).toBeUndefined();
});

test.each([
  [call, script, "An npm script can't run this command"],
  [
    call,
    { ...script, npm_config_user_agent: 'pnpm/10.0.0', npm_execpath: '/npm/bin/npm-cli.js' },
    "can't run",
  ],
  ['restore backup', script, "An npm script can't run this command"],
  ['restore backup', { ...npx, npm_config_verify: 'true' }, 'npm did not pass on --verify'],
  ['import ada.jsonl', { ...npx, npm_config_dry_run: 'true' }, 'npm did not pass on --dry-run'],
  ['dev src/main.ts', { ...script, npm_config_env_file: '.env.test' }, 'npm did not pass on --env-file'],
  ['dev src/main.ts', { ...script, npm_config_port: '4000' }, 'npm did not pass on --port'],
])('"%s" is refused with %j', (line, env, message) => {
  expect(findLostOption(line.split(' '), env, program)).toContain(message);
});
