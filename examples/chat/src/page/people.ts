// Displays who is in the open room and who is typing.

import { presence } from '@actor/client/presence';
import type { People } from '../contract.ts';
import { avatar, byId, element, displayName, watch } from './dom.ts';
import { client, me } from './session.ts';

/** A user who has paused for this long no longer counts as typing. */
const typingTimeoutMs = 4_000;

/** Joins the room. Returns a function that leaves it. */
export function showPeople(room: string, input: HTMLInputElement): () => void {
  const people = presence(client.ref<typeof People>('people', room), { isTyping: false });
  let timer: ReturnType<typeof setTimeout> | undefined;
  input.oninput = () => {
    people.update({ isTyping: input.value !== '' });
    clearTimeout(timer);
    timer = setTimeout(() => people.update({ isTyping: false }), typingTimeoutMs);
  };
  return watch(people, ({ status, value = [] }) => {
    // The list can arrive before this tab has joined it.
    const hasJoined = value.some(({ subject }) => subject === me);
    const users = hasJoined ? value : [];
    const isCurrent = hasJoined && status === 'live';
    const items = users.map(({ subject }) =>
      element(
        'li',
        subject === me ? 'me' : '',
        avatar(subject),
        element('span', 'name', displayName(subject)),
      ),
    );
    byId('people').replaceChildren(...items);
    byId('people').ariaBusy = String(!isCurrent);
    byId('count').textContent = isCurrent ? `${users.length} here` : 'Loading…';
    const typing = users.filter(({ subject, state }) => isCurrent && state.isTyping && subject !== me);
    byId('typing').textContent = describeTyping(typing.map(({ subject }) => displayName(subject)));
  });
}

function describeTyping(names: readonly string[]): string {
  if (names.length === 0) return '';
  if (names.length > 2) return 'Several people are typing…';
  return `${names.join(' and ')} ${names.length === 1 ? 'is' : 'are'} typing…`;
}
