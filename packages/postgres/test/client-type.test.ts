// The compiler checks these tests.
import { fakePostgres } from '@actor/testkit';
import { Pool, type PoolClient } from 'pg';
import { expectTypeOf, test } from 'vitest';

import { type Connection, type Postgres, postgres } from '../src/index.ts';

type Tx<D extends Postgres> = Parameters<Parameters<D['onCommit']>[1]>[0];

test("tx has the type of the pool's client, and is a Connection in any case", () => {
  const [db, plain] = [postgres({ pool: new Pool() }), postgres()];
  expectTypeOf<Tx<typeof db>>().toExtend<PoolClient>();
  expectTypeOf<Tx<typeof plain>>().toEqualTypeOf<Connection>();
  const select = (tx: Tx<typeof db>, values: readonly unknown[]) => tx.query<{ n: number }>('', values);
  expectTypeOf(select).returns.resolves.toExtend<{ rows: readonly { n: number }[] }>();
});

test('another database or a fake can replace a database with a pool', () => {
  const [db, plain] = [postgres({ pool: new Pool() }), postgres()];
  expectTypeOf(db).toExtend<Postgres>();
  expectTypeOf(plain).toExtend<typeof db>();
  expectTypeOf(fakePostgres()).toExtend<Pick<typeof db, 'onCommit' | 'once'>>();
});
