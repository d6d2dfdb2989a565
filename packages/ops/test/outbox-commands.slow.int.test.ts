import { expect, test } from 'vitest';
import { startBankNode } from './bank.int.ts';
import { commandsFor } from './commands.int.ts';
import { startNodeWithDeadLetters, store } from './failed-messages.int.ts';

test('the outbox command counts, lists, retries and deletes dead letters, for users with the permission', async () => {
  const { url, script } = await startBankNode(['first \u009B2J', 'second']);
  const command = commandsFor(url);
  expect(await command('outbox', 'dan')).toMatchObject({ code: 1, out: 'Store account@a: 2 dead letters\n' });
  expect((await command('outbox dead-letters account@a', 'dan')).stderr).toContain('"read" permission');
  const firstPage = await command('outbox dead-letters account@a --limit=1', 'bob');
  expect(firstPage.out).toMatch(/from account\/ada to account\/bob.*\n.*credit "first �2J"\n.*closed\n$/);
  const secondPage = await command(
    `outbox dead-letters account@a ${/--after=\d+/.exec(firstPage.stderr)?.[0]}`,
  );
  expect(secondPage).toMatchObject({ out: expect.stringContaining('"second"'), stderr: '' });
  const [first, second] = [firstPage, secondPage].map(({ out }) => out.split(' ')[0]);

  script.isOpen = true;
  for (const action of ['retry', 'delete'])
    expect((await command(`outbox ${action} account@a ${first}`, 'bob')).stderr).toContain(
      '"call" permission',
    );
  expect((await command(`outbox delete account@a ${first}`)).code).toBe(0);
  expect((await command(`outbox retry account@a ${second}`)).code).toBe(0);
  expect((await command(`outbox retry account@a ${second}`)).code).toBe(1);
  await expect.poll(() => script.credited).toEqual(['second']);
  expect((await command('outbox dead-letters account@a')).out).toBe('No dead letters.\n');
  expect((await command('outbox retry account@a')).code).toBe(2);
});

test('dead letters are filtered by receiver type, message name, error and time, on all pages', async () => {
  const command = commandsFor((await startNodeWithDeadLetters(105)).url);
  const count = async (filter: string): Promise<number> => {
    const { out } = await command(`outbox dead-letters ${store} --json ${filter}`, 'bob');
    return (JSON.parse(out) as { messages: unknown[] }).messages.length;
  };
  expect(await count('--error=smtp')).toBe(20);
  expect(await count('--all --error=<b>smtp')).toBe(106);
  expect(await count('--all --receiver-type=mail')).toBe(106);
  expect(await count('--message=remind')).toBe(1);
  expect(await count('--message=send --receiver-type=mailing --error=DOWN --since=1h')).toBe(1);
  expect(await count('--before=1h')).toBe(0);
});

test('outbox retry --all retries each matching dead letter once and in order, after a confirmation', async () => {
  const { url, script, countLetters } = await startNodeWithDeadLetters(105);
  const command = commandsFor(url);
  const line = `outbox retry ${store} --all --receiver-type=mail --message=send`;
  expect(await command(`${line} --dry-run --yes`, 'bob')).toMatchObject({
    code: 0,
    out: expect.stringMatching(/SMTP.*\nDry run: would retry 105 dead letters for mail named "send"\n$/),
  });
  expect(await command(line)).toMatchObject({ code: 2, stderr: expect.stringContaining('add --yes') });
  expect((await command(line, 'ann', false)).code).toBe(1);
  expect(await command(`${line} --yes`, 'bob')).toMatchObject({
    code: 1,
    out: expect.stringMatching(/"call" permission.*\n0 retried, \d+ failed, \d+ not attempted.\n$/s),
  });
  expect(script.handled).toEqual([]);

  script.refused = [0, 1];
  expect(await command(line, 'ann', true)).toMatchObject({ code: 0, out: '105 retried.\n' });
  await expect.poll(() => script.handled).toEqual(Array.from({ length: 105 }, (_, at) => at));
  await expect.poll(() => countLetters()).toBe(4);
});
