import { test } from 'vitest';
import { moveBank } from './bank-simulation.ts';

test.each(Array.from({ length: 40 }, (_, at) => at + 3))(
  'every payment has its effects exactly once after two interrupted moves (seed %i)',
  moveBank,
);
