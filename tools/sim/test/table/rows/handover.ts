// The handover: an instance starts either with the board that belongs to its state, or with none. A deploy keeps it.
import assert from 'node:assert/strict';
import type { EntitiesOf } from '@actor/cluster';
import { ask, durable, protocol, reliable } from '@actor/core';
import { assertTexts } from '../model.ts';
import type { Call, Row } from '../row.ts';

interface Start {
  readonly lastMove: string | undefined;
  readonly board: string;
}

const Match = protocol('match', { move: ask<string>(), read: ask<void, string[]>() });
const defineMatch = (handover: readonly 'board'[] | undefined) =>
  durable(Match, {
    state: (_: Start[]) => ({ moves: [] as string[] }),
    local: () => ({ board: '' }),
    handover,
    onStart: ({ args: starts, state, local }) =>
      void starts.push({ lastMove: state.moves.at(-1), board: local.board }),
    on: {
      move({ state, local }, text) {
        state.moves.push(text);
        local.board = text;
      },
      read: (ctx) => ctx.state.moves,
    },
  });

const moveIn =
  (matches: EntitiesOf<typeof Match>) =>
  ({ user, id, text }: Call) =>
    reliable(matches.get(user)).ask.move(text, { key: id });

export const handover: Row = {
  feature: 'handover',
  create({ operation }) {
    const starts: Start[] = [];
    return {
      entityOf: ({ user }) => ({ type: 'match', id: user }),
      hostEarlier: (cluster) => ({
        call: moveIn(cluster.entities(defineMatch(undefined), { args: () => [] })),
      }),
      host(cluster) {
        const matches = cluster.entities(defineMatch(['board']), { args: () => starts });
        return {
          call: moveIn(matches),
          remove: ({ user }) => matches.delete(user),
          erase: (user) => matches.delete(user),
          async check(user, calls) {
            assertTexts('the match', await matches.get(user).ask.read(), calls);
            const mustKeep = operation === 'deploy';
            for (const { lastMove = '', board } of starts)
              if (board !== '' || mustKeep)
                assert(board === lastMove, `the board was "${board}" after "${lastMove}"`);
          },
        };
      },
    };
  },
};
