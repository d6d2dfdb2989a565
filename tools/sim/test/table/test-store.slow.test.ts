import { testColumns } from './columns.ts';

testColumns('test store');
