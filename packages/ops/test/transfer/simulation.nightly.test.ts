import { test } from 'vitest';
import { moveBank } from './bank-simulation.ts';

test('every payment has its effects exactly once after two interrupted moves', () => moveBank(2));
