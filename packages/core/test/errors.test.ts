import { describe, expect, test } from 'vitest';

import { ActorError, actorErrorCodes, isActorError } from '../src/index.ts';
import { assert } from '../src/plugin/index.ts';

describe('ActorError', () => {
  test('the code of an ActorError determines retryable and outcome', () => {
    expect(new ActorError('ACTOR_MAILBOX_FULL', 'full')).toMatchObject({ retryable: true, outcome: 'none' });
    expect(new ActorError('ACTOR_ASK_TIMEOUT', 'late')).toMatchObject({
      retryable: true,
      outcome: 'unknown',
    });
    expect(new ActorError('ACTOR_CONFIG_INVALID', 'no')).toMatchObject({ retryable: false, outcome: 'none' });
    expect(new ActorError('ACTOR_REMOTE', 'threw')).toMatchObject({ retryable: false, outcome: 'unknown' });
  });

  test('an ActorError can be created for every code', () => {
    expect(actorErrorCodes.length).toBeGreaterThan(20);
    expect(new Set(actorErrorCodes).size).toBe(actorErrorCodes.length);
    for (const code of actorErrorCodes) {
      const error = new ActorError(code, 'why');
      expect(error.code).toBe(code);
      expect(code).toMatch(/^ACTOR_[A-Z_]+$/);
      expect(isActorError(error, code)).toBe(true);
    }
  });

  test('an ActorError has a cause property only if one was given, even an undefined one', () => {
    const cause = new RangeError('deep');
    expect(new ActorError('ACTOR_REMOTE', 'threw', { cause }).cause).toBe(cause);
    expect('cause' in new ActorError('ACTOR_REMOTE', 'threw', { cause: undefined })).toBe(true);
    expect('cause' in new ActorError('ACTOR_REMOTE', 'threw')).toBe(false);
  });

  test('an ActorError accepts details and an overriding outcome', () => {
    const error = new ActorError('ACTOR_ASK_TIMEOUT', 'never sent', {
      outcome: 'none',
      details: { stage: 'queued' },
    });
    expect(error).toMatchObject({ outcome: 'none', retryable: true, details: { stage: 'queued' } });
    expect(new ActorError('ACTOR_ASK_TIMEOUT', 'late').details).toEqual({});
  });

  test('an ActorError is an Error with a name, a message and a stack', () => {
    const error = new ActorError('ACTOR_NO_ROUTE', 'nobody there');
    expect(error).toBeInstanceOf(Error);
    expect(String(error)).toBe('ActorError: nobody there');
    expect(error.stack).toContain('errors.test.ts');
    expect(Object.keys(error)).not.toContain('@actor/error');
  });
});

describe('isActorError', () => {
  test('isActorError recognizes errors from another copy of the package', () => {
    const foreign = Object.assign(new Error('theirs'), {
      code: 'ACTOR_NO_ROUTE',
      [Symbol.for('@actor/error')]: true,
    });
    expect(isActorError(foreign)).toBe(true);
    expect(isActorError(foreign, 'ACTOR_NO_ROUTE')).toBe(true);
    expect(isActorError(foreign, 'ACTOR_REMOTE')).toBe(false);
  });

  test.each([
    undefined,
    null,
    1,
    'ACTOR_NO_ROUTE',
    {},
    new Error('plain'),
    Object.assign(new Error('x'), { code: 'ACTOR_NO_ROUTE' }),
  ])('isActorError returns false for %s', (value) => {
    expect(isActorError(value)).toBe(false);
  });
});

describe('assert', () => {
  test('assert throws ACTOR_ASSERTION with the reason only if the condition is false', () => {
    assert(true, 'fine');
    expect(() => assert(0, 'one is not zero')).toThrow(
      expect.objectContaining({ code: 'ACTOR_ASSERTION', message: 'Assertion failed: one is not zero' }),
    );
  });
});

test.each(['ACTOR_OF_TOMORROW', 'constructor'])('an ActorError accepts the unknown code %s', (code) => {
  expect(new ActorError(code as never, 'new')).toMatchObject({ code, retryable: false, outcome: 'unknown' });
  const overrides = { retryable: true, outcome: 'none' } as const;
  expect(new ActorError(code as never, 'new', overrides)).toMatchObject(overrides);
});
