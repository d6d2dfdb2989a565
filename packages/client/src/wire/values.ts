// The encoding of the values that a client and a gateway exchange. Core defines it, because actors encode views with it.

export { fromWire, type Tag, toWire } from '@actor/core/internal';
