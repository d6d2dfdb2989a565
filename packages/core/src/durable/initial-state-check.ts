// Warns about the parts of a definition's initial state that behave differently once they are plain data. No store can
// keep them, and rejecting them would stop the entities of applications that don't depend on the difference.

import { dataKind, isObject } from '../draft/plain-data.ts';
import type { Logger } from '../runtime/logger.ts';

const getter = 'a getter in state() becomes a constant; compute the value in a function or a view instead';
const noPrototype =
  'an object without a prototype in state() becomes an ordinary object, which inherits keys such as "constructor"; use a Map instead';

export class InitialStateCheck {
  /** A path for each warning. Undefined until the first state has been checked. */
  #unreported: Map<string, string> | undefined;

  /** Returns the state. Only the first one is checked. */
  check<S>(state: S): S {
    if (this.#unreported !== undefined || !isObject(state)) return state;
    const warnings = (this.#unreported = new Map<string, string>());
    const paths = new Map<object, string>([[state, 'state']]);
    for (const [part, path] of paths) {
      if (dataKind(part) !== 'object' && !Array.isArray(part)) continue;
      if (Object.getPrototypeOf(part) === null) warnings.set(noPrototype, path);
      for (const [key, property] of Object.entries(Object.getOwnPropertyDescriptors(part))) {
        if ('get' in property) warnings.set(getter, `${path}.${key}`);
        else if (isObject(property.value)) paths.set(property.value, `${path}.${key}`);
      }
    }
    return state;
  }

  report(entity: { readonly log: Logger }): void {
    for (const [warning, path] of this.#unreported ?? []) entity.log.warn({ path }, warning);
    this.#unreported?.clear();
  }
}
