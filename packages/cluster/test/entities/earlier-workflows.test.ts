import { actor, protocol, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { createEntityType } from '../../src/entity-engine/entities/entity-type.ts';

const hooksOf = (message: string) =>
  createEntityType(actor(protocol('order', { [message]: tell() }), { on: { [message]() {} } }), {}, () => {
    throw new Error('The type has no store.');
  }).hooks;

test('a workflow that is registered without hooks still has its pages exported and its errors redacted', async () => {
  const hooks = hooksOf('workflow-status');
  const context = { message: undefined, entityTypesQuotedIn: () => ['card'], showsAll: async () => false };
  expect(hooks?.helperTypes).toEqual(['workflow-pages-order']);
  expect(await hooks?.redactConsoleReply?.({ error: 'entity://card/1: 4242' }, context)).toEqual({
    error: '(hidden by the inspect option of card)',
  });
  expect(hooksOf('pay')).toBeUndefined();
});
