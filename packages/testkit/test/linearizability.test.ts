import { describe, expect, test } from 'vitest';
import { checkAnswers, type Observation } from '../src/plugin/index.ts';
import { by, history, received, settled } from './history-builders.ts';

describe('checkAnswers', () => {
  const put = (id: number): Observation => ({ kind: 'called', id, f: 'put', entity: 'e', value: id });
  const get = (id: number): Observation => ({ kind: 'called', id, f: 'get', entity: 'e', value: null });
  const answered = (id: number, value: number | null, state = by): Observation => ({
    kind: 'answered',
    id,
    state,
    value,
  });

  test('checkAnswers accepts replies that are linearizable for each actor instance', () => {
    const first = [put(1), answered(1, 1), put(2), get(3), answered(3, 1), get(4), answered(4, 2)];
    const second = [get(5), answered(5, null, 'c#1/worker@2')];
    expect(checkAnswers(history(...first, ...second))).toEqual([]);
  });

  test('checkAnswers reports an acknowledged value that is lost', () => {
    expect(checkAnswers(history(put(1), answered(1, 1), get(2), answered(2, null)))).toEqual([
      { promise: 'answers', text: expect.stringContaining('is not linearizable') },
    ]);
  });

  test('checkAnswers reports a value that is read after an acknowledged delete, but lets an unacknowledged delete take effect', () => {
    const deleted: Observation = { kind: 'called', id: 2, f: 'delete', entity: 'e', value: null };
    const kept = [put(1), answered(1, 1, 'e'), deleted];
    expect(checkAnswers(history(...kept, get(3), answered(3, null, 'e')))).toEqual([]);
    const back = [answered(2, null, 'e'), get(3), answered(3, 1, 'e')];
    expect(checkAnswers(history(...kept, ...back))).toHaveLength(1);
    const inLife = [put(1), answered(1, 1), deleted, received(2), get(3), answered(3, null)];
    expect(checkAnswers(history(...inLife))).toEqual([]);
  });

  test('checkAnswers reports a delete that takes effect although its outcome was none', () => {
    const seen = history(
      ...[put(1), answered(1, 1, 'e')],
      { kind: 'called', id: 2, f: 'delete', entity: 'e', value: null },
      settled(2, { how: 'error', code: 'ACTOR_NO_QUORUM', outcome: 'none' }),
      ...[get(3), answered(3, null, 'e')],
    );
    expect(checkAnswers(seen)).toHaveLength(1);
  });
});
