import { testRandomDamage } from './trials.int.ts';

testRandomDamage(8);
