import { isFullSizeOn } from '../../../testkit/test/rotation.mjs';
import { testRandomDamage } from './trials.int.ts';

testRandomDamage(isFullSizeOn('Saturday') ? 300 : 40);
