import { testColumns } from './columns.ts';

testColumns('fakePostgres');
