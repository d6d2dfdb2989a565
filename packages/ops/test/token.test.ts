import type { IncomingMessage } from 'node:http';
import { silentLogger } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { AccessControl } from '../src/access.ts';
import { AuditLog } from '../src/audit-log.ts';
import { parse } from './parsing.ts';
import { admin } from '../src/index.ts';

const token = 'a-token-of-sixteen-bytes';
const accented = `é-${token}`;

test.each([
  ['a trailing newline', `${token}\r\n`, token],
  ['spaces around it', ` ${token} `, token],
  ['an accent, sent as Latin-1', accented, accented],
  ['an accent, sent as UTF-8', accented, Buffer.from(accented).toString('latin1')],
])('a token with %s is accepted', async (_, configured, sent) => {
  expect(() => admin({ token: configured })).not.toThrow();
  const context = { logger: silentLogger, runtime: new Simulation().runtime('a') };
  const access = new AccessControl({ token: configured }, context, new AuditLog(context));
  const check = (given: string) =>
    access.check(
      { headers: { authorization: `Bearer ${given}` }, socket: {} } as IncomingMessage,
      'POST /leave',
      'change',
    );
  expect(await check(sent)).toMatchObject({ subject: 'token' });
  expect(await check(`${sent}x`)).toHaveProperty('refusal');
});

test.each([
  ['a character beyond Latin-1', `${token}ő`, /HTTP header cannot carry/],
  ['two lines', `${token}\n${token}`, /line break/],
  ['more characters than a header allows', token.repeat(1_000), /too long/],
])('a token with %s is rejected without being quoted', async (_, given, why) => {
  expect(() => admin({ token: given })).toThrow(why);
  expect(() => admin({ token: given })).not.toThrow(token);
  const { stderr } = await parse(['status'], { ACTOR_OPS_TOKEN: given });
  expect(stderr).toMatch(why);
  expect(stderr).not.toContain(token);
});

test('whitespace does not count towards the length of a token', () => {
  expect(() => admin({ token: `short${' '.repeat(20)}` })).toThrow(/at least 16 bytes/);
});
