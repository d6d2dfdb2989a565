import { test } from 'vitest';
import { checkBulkCall } from './bulk-model.ts';
import { checkTotal } from './total-model.ts';

const options = { timeout: 1_800_000 };

test('a refusal in the last wave undoes the calls to 10,000 entities', options, () =>
  checkBulkCall({ seed: 1, size: 10_000, ending: 'refuse' }),
);

test('a total of 10,000 entities is exact', options, () => checkTotal({ seed: 1, size: 10_000, changes: 2 }));
