import { expect, test } from 'vitest';
import { postgres } from '../src/index.ts';

const withSchema = (schema: string) => () =>
  postgres({ connectionString: 'postgres://localhost/shop', schema });

test('a schema name is limited in bytes, and the error shows what PostgreSQL would truncate it to', () => {
  expect(withSchema(`${'я'.repeat(31)}a`)).not.toThrow();
  expect(withSchema('я'.repeat(32))).toThrow(
    new RegExp(`63 bytes in UTF-8, but has 64.*"${'я'.repeat(31)}"`),
  );
});

test.each([
  ['pg_shop', /reserves/],
  ['sh\0op', /U\+0000/],
])('the schema name %j is rejected', (schema, why) => {
  expect(withSchema(schema)).toThrow(why);
});
