import { test } from 'vitest';
import { seeds } from '../../../testkit/test/seeds.ts';
import { moveBank } from './bank-simulation.ts';

test.each(seeds({ first: 2, count: 41 }))(
  'every payment has its effects exactly once after two interrupted moves (seed %i)',
  moveBank,
);
