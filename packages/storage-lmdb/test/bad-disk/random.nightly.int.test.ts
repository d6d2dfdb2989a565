import { isFullSizeOn } from '../../../testkit/test/rotation.ts';
import { testRandomDamage } from './trials.int.ts';

testRandomDamage(isFullSizeOn('Saturday') ? 300 : 40);
