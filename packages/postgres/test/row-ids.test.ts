import { expect, test } from 'vitest';

import { IndexNames } from '../src/store/index-names.ts';

const idOf = (key: string) => new IndexNames('shop').rowIdForKey(key).toString('hex');

test('the jobs of one period have adjacent row ids, and all other keys keep their whole hash', () => {
  const [first, second, later] = ['01kbq3000', '01kbq3vvv', '01kbq4000'].map((time) =>
    idOf(`mail/${time}0123456789abcdef~q`),
  );
  expect(second?.slice(0, 8)).toBe(first?.slice(0, 8));
  expect(second).not.toBe(first);
  expect(later?.slice(0, 8)).not.toBe(first?.slice(0, 8));
  for (const id of ['7~q', 'a/01kbq30000123456789abcdef~q', '01kbq30000123456789abcdef'])
    expect(idOf(`mail/${id}`)).toHaveLength(64);
  // Stored rows are found by these ids.
  expect([first, idOf('mail/7')]).toMatchInlineSnapshot(`
    [
      "3bb5ad765fb1087e8a188f65254a76afb37a1c",
      "44f7adbb4628d598b191d28eeaa46dd4693abada9ac4feafb914442670103df5",
    ]
  `);
});
