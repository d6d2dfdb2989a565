// The actor of the tests of values in transit. It is JavaScript because a worker thread imports it.
import { actor, ask, protocol } from '@actor/core';

export const Echo = protocol('echo', { echo: ask() });
export const echo = actor(Echo, { module: import.meta.url, on: { echo: (_ctx, value) => value } });
