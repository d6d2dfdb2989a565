// Bulk calls: a run reaches each of a user's entities once, and an undo or a cancellation leaves none changed.
import assert from 'node:assert/strict';
import { ask, durable, live, protocol, view } from '@actor/core';
import { callEveryMatch, manyEntities } from '@actor/patterns';
import { sleepOn } from '@actor/testkit';
import { assertTexts, type Bounds, timesStored } from '../model.ts';
import { type Call, type Row, type User, users } from '../row.ts';
import { assertRunsEnded, removeRun } from '../runs.ts';

const Screen = protocol('screen', {
  assign: ask<User>(),
  show: ask<string, string>(),
  hide: ask<string>(),
  texts: view<void, readonly string[]>(),
});
const screen = durable(Screen, {
  state: () => ({ owner: '', texts: [] as string[] }),
  views: { texts: ({ state }) => state.texts },
  on: {
    assign: ({ state }, owner) => void (state.owner = owner),
    show({ state }, text) {
      state.texts.push(text);
      return text;
    },
    hide({ state: { texts } }, text) {
      assert(texts.includes(text), 'an undo was repeated');
      texts.splice(texts.indexOf(text), 1);
    },
  },
});
const index = { fields: ({ owner }: { owner: string }) => ({ owner }), lists: [['owner']] } as const;

const screensOf = (user: User): readonly string[] => [`${user}-left`, `${user}-right`];
const isUndone = ({ number }: Call): boolean => number % 3 === 1;

function timesShown(call: Call): Bounds {
  if (isUndone(call)) return [0, call.outcome === 'stored' ? 0 : 1];
  if (call.reset?.by === 'removal') return [0, 1];
  // The call is deduplicated by its run's id, which can start again after a week.
  return call.isRepeatedLate === true ? [1, 2] : timesStored(call);
}

export const bulkCalls: Row = {
  feature: 'callEveryMatch',
  restoreRefusal: /have advanced since the export/,
  create: ({ scale }) => ({
    entityOf: ({ id }) => ({ type: 'campaign', id }),
    hostEarlier(cluster) {
      manyEntities(cluster, screen, { index });
      return {};
    },
    host(cluster) {
      const screens = manyEntities(cluster, screen, { index });
      const campaigns = callEveryMatch(cluster, screens, {
        name: 'campaign',
        call: 'show',
        undo: 'hide',
        waveSize: 1,
        pauseMs: 1_000 / scale,
      });
      return {
        prepare: () =>
          Promise.all(users.flatMap((user) => screensOf(user).map((id) => screens.get(id).ask.assign(user)))),
        async call(call) {
          const { user, id, text, number } = call;
          await campaigns.get(id).start({ where: { owner: user }, payload: text }, { subject: user });
          // After some days, the id is still taken, but its run can't be undone.
          if (!isUndone(call) || call.isRepeatedLate === false) return;
          // Every other undo interrupts its run.
          await sleepOn(cluster, (number % 2 === 0 ? 2_000 : 500) / scale);
          await campaigns.undo(id);
        },
        remove: (call) => removeRun(campaigns, call),
        async erase(user) {
          await campaigns.erase({ startedBy: user });
          for (const id of screensOf(user)) await screens.delete(id);
        },
        async check(user, calls) {
          await assertRunsEnded(user, campaigns);
          const [left = [], right = []] = await Promise.all(
            screensOf(user).map((id) => live(screens.get(id)).texts().get()),
          );
          assertTexts('the screen', left, calls, timesShown);
          assert.deepEqual(right.toSorted(), left.toSorted(), 'a run has changed only one screen');
        },
      };
    },
  }),
};
