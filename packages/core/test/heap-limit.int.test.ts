import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

const entry = new URL('../dist/index.js', import.meta.url).href;
const code = `import { systemRuntime } from '${entry}'; console.log(systemRuntime().heapMaxBytes() / 2 ** 20);`;

test.each([
  [['--max_old_space_size=160', '--max-semi-space-size=64'], ''],
  [[], '--max-old-space-size=500 --max-old-space-size=160'],
  [['--max-old-space-size=160'], '--max-old-space-size=500'],
])(
  "the heap's limit is that of the old generation, with the arguments %j and the NODE_OPTIONS %j",
  (args, NODE_OPTIONS) => {
    const { stdout } = spawnSync(process.execPath, [...args, '--input-type=module', '-e', code], {
      env: { NODE_OPTIONS },
      encoding: 'utf8',
    });
    expect(stdout.trim()).toBe('160');
  },
);
