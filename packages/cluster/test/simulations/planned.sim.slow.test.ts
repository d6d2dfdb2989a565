import { test } from 'vitest';
import { runPlannedOperations } from './planned-operations.ts';

test('planned operations fail no call, with replicas on disk', () => runPlannedOperations(true, 1));
