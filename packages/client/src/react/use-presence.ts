// The React hook for presence lists.

import type { PresenceProtocol, PresentUser } from '@actor/core';
import { useEffect, useMemo } from 'react';
import type { ClientRef } from '../client.ts';
import { presence } from '../presence/presence.ts';
import { targetsByRef } from '../ref-target.ts';
import { useView, type WatchedView } from './use-view.ts';

/**
 * Keeps this tab in a presence list while the component is mounted, and returns the list's users.
 * @param ref - You can create it in every render. Pass a falsy value to join no list.
 * @param state - This tab's state. It is sent whenever its content changes.
 *
 * @example
 * const { value: users } = usePresence(client.ref<typeof People>('people', id), { isTyping: draft !== '' });
 */
export function usePresence<S, P = never, Input = S>(
  ref: ClientRef<PresenceProtocol<S, P, Input>> | undefined | null | false,
  state: NoInfer<Input>,
): WatchedView<readonly PresentUser<S, P>[]> {
  const [session, to, key] = (ref && targetsByRef.get(ref)) || [];
  const people = useMemo(() => (ref ? presence(ref, state) : undefined), [session, to, key]);
  useEffect(() => people?.update(state));
  return useView(people);
}
