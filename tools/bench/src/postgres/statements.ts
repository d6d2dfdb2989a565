// Counts the statements that this process sends to PostgreSQL, and the rows that it receives.
import pg from 'pg';

export const sent = { statements: 0, rows: 0 };

const query = Reflect.get(pg.Client.prototype, 'query') as (...given: unknown[]) => unknown;
Reflect.set(pg.Client.prototype, 'query', function (this: pg.Client, ...given: unknown[]) {
  sent.statements += 1;
  const result = query.apply(this, given);
  Promise.resolve(result as Partial<pg.QueryResult> | undefined).then(
    (reply) => (sent.rows += reply?.rows?.length ?? 0),
    () => {},
  );
  return result;
});
