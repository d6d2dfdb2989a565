import { expect, test } from 'vitest';
import { listFiles, read } from '../../../tools/workspace.ts';
import { files } from './manual-files.int.ts';

test('the tutorial shows every file of the example, without its opening comment', () => {
  const paths = ['src', 'public'].flatMap((name) => listFiles(`examples/tickets/${name}`));
  for (const path of paths.filter((one) => !one.endsWith('demo.ts')))
    expect(files.get(path.slice('examples/tickets/'.length)), path).toBe(
      read(path).replace(/^(\/\/.*\n)+\n/, ''),
    );
});
