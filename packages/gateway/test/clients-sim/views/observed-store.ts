// Wraps a state store, and reports each state that the store confirms to a node. It finds the lines in the raw bytes,
// so what the model knows doesn't depend on the product's decoding, or on its copy of the committed state.
import { ActorError, type StateStore, type StateStoreFactory } from '@actor/core';
import { type Fence } from '@actor/core/plugin';
import { linePattern } from './contract.ts';
import type { Findings } from './findings.ts';
import type { Position, StoreHistory } from './store-history.ts';

const linesIn = (...parts: readonly (Uint8Array | undefined)[]): string[] =>
  parts.flatMap((bytes) => (bytes && Buffer.from(bytes).toString('latin1').match(linePattern)) ?? []);

const positionOf = ({ epoch, version }: Fence): Position => (BigInt(epoch) << 32n) + BigInt(version);

export function observeStore(
  factory: StateStoreFactory,
  historyOf: (key: string) => StoreHistory,
  findings: Findings,
  onLoad: (key: string) => void,
): StateStoreFactory {
  return (context) => {
    const store = factory(context);
    /** The lines of each key as this node last loaded or wrote them. */
    const known = new Map<string, readonly string[]>();
    const confirm = (key: string, fence: Fence, lines: readonly string[]): boolean => {
      known.set(key, lines);
      return historyOf(key).confirm(positionOf(fence), lines);
    };
    const write = async (key: string, fence: Fence, lines: string[], send: () => Promise<void>) => {
      if (lines.some((line) => line.startsWith('<rejected'))) {
        findings.count('rejected write');
        throw new ActorError('ACTOR_STORAGE_FULL', 'The simulated store rejects this line.');
      }
      await send();
      confirm(key, fence, lines);
    };
    const overrides: Partial<StateStore> = {
      // A forgotten key would start again at version 0, so its positions would repeat.
      forget: undefined,
      async load(key, epoch, options) {
        onLoad(key);
        const stored = await store.load(key, epoch, options);
        const isNew = confirm(key, stored.fence, linesIn(stored.value, ...stored.events));
        if (isNew) findings.count('write found by a reload');
        return stored;
      },
      save: (key, value, fence, options) =>
        write(key, fence, linesIn(value), () => store.save(key, value, fence, options)),
      append: (key, event, fence, options) =>
        write(key, fence, [...(known.get(key) ?? []), ...linesIn(event)], () =>
          store.append(key, event, fence, options),
        ),
      delete: (key, fence, options) => write(key, fence, [], () => store.delete(key, fence, options)),
    };
    return new Proxy(store, {
      get(_, name) {
        const member: unknown = Reflect.get(Object.hasOwn(overrides, name) ? overrides : store, name);
        return typeof member === 'function' ? member.bind(store) : member;
      },
    });
  };
}
