import { expect, test } from 'vitest';
import { countByCause } from '../src/page/run-causes.ts';

const run = (id: string, error: string, step = 'pay') => ({ id, fields: { step, error } });

test('runs whose errors differ only in ids and numbers have one cause, which keeps the numbers that they share', () => {
  const causes = countByCause([
    run('x', 'no paper'),
    run('y', 'no paper', 'print'),
    run('ann', 'HTTP 503 for ann (ann@example.com), request 7.', 'pay 1'),
    run('bob', 'HTTP 503 for bob (b.c@example.org), request 0b9e6c1a-face-4c1d.', 'pay 22'),
  ]);
  expect(causes).toMatchObject([
    { count: 2, step: 'pay *', error: 'HTTP 503 for * (*), request *.' },
    { count: 1, step: 'pay', error: 'no paper' },
    { count: 1, step: 'print', error: 'no paper' },
  ]);
});

test('errors that the index has cut at different words have one cause', () => {
  const runs = ['7', '123456'].map((id) =>
    run(id, `Request ${id}${' was rejected'.repeat(30)}`.slice(0, 200)),
  );
  expect(countByCause(runs)).toMatchObject([{ count: 2 }]);
});
