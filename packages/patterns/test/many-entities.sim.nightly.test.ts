import { test } from 'vitest';
import { isFullSizeOn } from '../../testkit/test/rotation.mjs';
import { checkBulkCall } from './bulk-model.ts';
import { checkTotal } from './total-model.ts';

const options = { timeout: 1_800_000 };
// A child run makes several waves only above 1,000 matches.
const callSize = isFullSizeOn('Monday') ? 10_000 : 1_400;
const totalSize = isFullSizeOn('Tuesday') ? 10_000 : 500;

test(`a refusal in the last wave undoes the calls to ${callSize} entities`, options, () =>
  checkBulkCall({ seed: 1, size: callSize, ending: 'refuse' }),
);

test(`a total of ${totalSize} entities is exact`, options, () =>
  checkTotal({ seed: 1, size: totalSize, changes: 2 }),
);
