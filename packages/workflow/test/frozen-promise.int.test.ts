import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

const program = `
  Object.freeze(Promise);
  const { ask, protocol } = await import('@actor/core');
  const { workflow, workflows } = await import('@actor/workflow');
  try {
    workflows({}, workflow(protocol('job', { run: ask() }), async () => {}));
  } catch (error) {
    console.log(error.code, error.message);
  }`;

test('a process whose Promise is frozen imports the package, and refuses to host a workflow', () => {
  const options = { cwd: import.meta.dirname, encoding: 'utf8' } as const;
  expect(execFileSync(process.execPath, ['--input-type=module', '-e', program], options)).toContain(
    "ACTOR_CONFIG_INVALID A process whose Promise is frozen can't run workflows.",
  );
});
