// Values that arrive over time, as the state of a component. A state belongs to the arguments that it was opened with, so no render shows
// the values of other arguments. Only an effect opens anything, and a server runs none.

import { type DependencyList, useEffect, useMemo, useReducer, useState } from 'react';

/** `idle`: there is nothing to open. `pending`: no value has come yet. `live`: one has. `ended` and `failed`: no more will come. */
export type LiveStatus = 'idle' | 'pending' | 'live' | 'ended' | 'failed';

/** What a component knows of a stream or a topic. */
export interface Live<V> {
  /** It stays after the end, and after an error. */
  readonly value: V;
  readonly status: LiveStatus;
  /** Why it has failed; undefined in every other status. */
  readonly error: unknown;
  /** Forgets the value and the error, and opens it again. */
  readonly restart: () => void;
}

/** Starts to report changes, and returns what stops that. */
export type Source<V, Extra = object> = (
  report: (change: Partial<Live<V>> | Partial<Extra>) => void,
) => () => void;

/** @param extra - the initial values of the fields that the source reports beside those of {@link Live} */
export function useLive<V, Extra extends object>(
  source: Source<V, Extra> | undefined,
  initial: V,
  deps: DependencyList,
  extra: Extra,
): Live<V> & Extra {
  type State = Live<V> & Extra;
  const [restarts, restart] = useReducer((count: number) => count + 1, 0);
  const first = useMemo(
    (): State => ({
      ...extra,
      value: initial,
      status: source ? 'pending' : 'idle',
      error: undefined,
      restart,
    }),
    [!source, restarts, ...deps],
  );
  const [state, setState] = useState<{ readonly first: State; readonly last: State }>();
  useEffect(() => {
    let last = first;
    let isOver = false;
    let stop: (() => void) | undefined;
    const report = (change: Partial<Live<V>> | Partial<Extra>): void => {
      if (!isOver) setState({ first, last: (last = { ...last, ...change }) });
    };
    // StrictMode ends an effect at once and runs it again. The actor is to see one reader, not one who comes, leaves and comes.
    Promise.resolve()
      .then(() => (stop = isOver ? undefined : source?.(report)))
      .catch((error: unknown) => report({ status: 'failed', error }));
    return () => {
      isOver = true;
      stop?.();
      setState(undefined);
    };
  }, [first]);
  return state?.first === first ? state.last : first;
}
