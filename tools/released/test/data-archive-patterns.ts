// The tests of the chats and totals of releases df220638 and 4187d223.
// The chats of df220638 lack their user, their page's calls and the labels of their runs, and its totals have no ledgers.

import { live, protocol } from '@actor/core';
import type { UIMessage } from 'ai';
import { expect, test } from 'vitest';
import { sendQuestion } from '../data/fleet/chats.ts';
import { type ArchiveCopy, importFile } from './data-archive-copy.ts';
import { eventually, longTimeout } from './data-copy.ts';

/** Returns the texts of a message without their padding, and the states of its tool calls. */
const outline = ({ parts }: UIMessage): string =>
  parts
    .flatMap((part) =>
      'text' in part ? part.text.replace(/\.+$/, '') : 'toolCallId' in part ? part.state : [],
    )
    .join();

/** `ada/one`, `ada/two` and `bob/one` were answered seconds before the copy, and `bob/locating` waits for an approval. */
export function testChats({ node }: ArchiveCopy, release: string): void {
  const transcript = (id: string) => live(node().chats.get(id)).transcript().get(longTimeout);
  async function read(id: string): Promise<string[]> {
    await eventually(async () => expect(await transcript(id)).toMatchObject({ isAnswering: false }));
    return (await transcript(id)).messages.map(outline);
  }
  const findChats = async (user: string) =>
    (await node().chats.find({ where: { user } }, longTimeout)).items.map(({ id }) => id).toSorted();

  test('the chats that nobody has opened are found by their user', async () => {
    expect(await findChats('ada')).toEqual(['ada/one', 'ada/two']);
  });

  test('a chat keeps its messages, answers again, and is then found by its user', async () => {
    await sendQuestion(node().chats, 'bob/one', 'Again');
    expect(await read('bob/one')).toEqual(['Hello', 'Re: Hello', 'Again', 'Re: Again']);
    await eventually(async () => expect(await findChats('bob')).toContain('bob/one'));
  });

  test('deleting a chat removes its messages, runs and feeds, and no others', async () => {
    const { cluster, chats } = node();
    const finders = [chats.runs, cluster.entities(protocol('support-feed', {}))];
    const answers = async () =>
      (await Promise.all(finders.map((one) => one.find({}, longTimeout)))).map(({ items }) =>
        items.flatMap(({ id }) => /^ada\/\w+/.exec(id) ?? []),
      );
    expect((await answers()).flat()).toContain('ada/one');
    await chats.delete('ada/one', longTimeout);
    expect([await read('ada/one'), await read('ada/two')]).toEqual([[], ['Hello', 'Re: Hello']]);
    const [runs, feeds] = await answers();
    expect(runs).toEqual(['ada/two']);
    expect(feeds).not.toContain('ada/one');
  });

  test("an answer still waits for the approval of a page's tool", async () => {
    expect(await read('bob/locating')).toEqual(['Locate', 'Re: Locate,approval-requested']);
  });

  test("an answer continues with the output of a page's tool", async () => {
    const { revision: seen } = await transcript('bob/locating');
    const output = {
      toolCallId: 'call',
      state: 'output-available',
      output: 'Oslo',
      approval: {},
    } as const;
    await node()
      .chats.get('bob/locating')
      .ask.send({ responses: [output], seen }, longTimeout);
    expect(await read('bob/locating')).toEqual(['Locate', 'Re: Locate,output-available,Re: Locate']);
  });

  if (release === 'df220638') return;

  // The chat has 60 numbered messages of 10 kB each, and then one question with its answer.
  test('a long chat answers again, and has all of its older messages', async () => {
    await sendQuestion(node().chats, 'cy/long', 'Again');
    const texts = await read('cy/long');
    let { before } = await transcript('cy/long');
    expect(before).toBeGreaterThan(0);
    while (before !== undefined) {
      const page = await node().chats.get('cy/long').ask.older({ before }, longTimeout);
      texts.unshift(...page.messages.map(outline));
      ({ before } = page);
    }
    const numbers = Array.from({ length: 60 }, (_, at) => `${at}`);
    expect(texts).toEqual([...numbers, 'Hello', 'Re: Hello', 'Again', 'Re: Again']);
  });
}

/** `moved` has recorded 100 for `a` and moved to `b`. `returned` has recorded 1 for `c`, 10 for `d`, and 100 for `c` again. */
export function testMeters({ node, observed }: ArchiveCopy): void {
  const update = (id: string, fields: object) => node().meters.meters.get(id).ask.update(fields, longTimeout);
  const recount = (id: string) => node().meters.members.get(id).ask.recount(undefined, longTimeout);
  async function expectTotals(expected: Record<string, { count: number; wh?: number }>): Promise<void> {
    for (const [tenant, totals] of Object.entries(expected)) {
      const group = live(node().meters.meters.totals.usage.get(tenant));
      await eventually(async () => expect(await group.totals().get(), tenant).toMatchObject(totals));
    }
  }

  test('a member that has left a group twice adds only its new readings to it', async () => {
    await expectTotals({ c: { count: 1, wh: 101 }, d: { count: 0, wh: 10 } });
    for (const fields of [{ tenant: 'd' }, { wh: 1_111 }]) {
      await update('returned', fields);
      await recount('returned');
    }
    await expectTotals({ c: { count: 0, wh: 101 }, d: { count: 1, wh: 1_010 } });
  });

  test('a member that is restored from an export returns to its earlier group', async () => {
    await expectTotals({ a: { count: 0, wh: 100 }, b: { count: 1, wh: 0 } });
    const file = observed.meterExportFile ?? expect.unreachable();
    await importFile(node().cluster, file, { type: 'meter', id: 'moved', replace: true });
    await expectTotals({ a: { count: 1, wh: 100 }, b: { count: 0, wh: 0 } });
    expect(await update('moved', {})).toEqual({ tenant: 'a', wh: 100 });
  });
}
