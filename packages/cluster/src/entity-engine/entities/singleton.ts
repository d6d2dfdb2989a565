// Singletons. A singleton is an entity type with one id, which is always active and needs no message to
// start.

import type { Actor, Logger, Protocol } from '@actor/core';
import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import type { AppDefaults } from '../context/app-defaults.ts';
import { entityAddress, type EntityName } from '../context/entity-address.ts';
import { type EntityOptions, entityOptions, type EntityTypeConfig } from '../context/entity-options.ts';
import { createEntityType } from './entity-type.ts';

export type SingletonOptions<A, Ordered extends boolean = boolean, S = unknown> = Pick<
  EntityOptions<void, Ordered, S>,
  'exclusive' | 'where' | 'store' | 'stateLoss' | 'inspect' | 'handlerTimeoutMs' | 'serializePayloads'
> & {
  /**
   * Distinguishes singletons of the same contract: 1 to 64 letters, digits, ".", "-" and "_". The actor reads
   * it from `ctx.entityId`.
   */
  readonly name: string;
  /** As for `entities()`. It takes effect only in an application of `defineApp`. */
  readonly deduplicateBy?: 'time' | 'time-and-count' | undefined;
  /** As for `entities()`. It takes effect only in an application of `defineApp`. */
  readonly deduplicateForMs?: number | undefined;
} & ([A] extends [void]
    ? { readonly args?: undefined }
    : undefined extends A
      ? { readonly args?: A }
      : {
          /** The arguments with which the actor is spawned. They must be the same on all nodes. */ readonly args: A;
        });

const { exclusive, where, store, stateLoss, inspect, handlerTimeoutMs, serializePayloads } =
  entityOptions.rows;

const singletonOptions = new OptionTable<
  SingletonOptions<unknown>,
  | 'args'
  | 'store'
  | 'stateLoss'
  | 'exclusive'
  | 'inspect'
  | 'handlerTimeoutMs'
  | 'serializePayloads'
  | 'deduplicateBy'
  | 'deduplicateForMs'
>(
  {
    name: {
      rule: rules.matching(/^[\w.-]{1,64}$/, 'made of 1 to 64 letters, digits, ".", "-" and "_"'),
      required: true,
    },
    args: { rule: rules.anything },
    exclusive,
    where,
    store,
    stateLoss,
    inspect,
    handlerTimeoutMs,
    serializePayloads,
    deduplicateBy: { rule: entityOptions.rows.deduplicateBy.rule },
    // The range is checked only where the option takes effect, because released programs could pass any
    // number.
    deduplicateForMs: { rule: rules.number },
  },
  // Entity options are tolerated, so that one options object can serve both entities and singletons.
  { others: Object.keys(entityOptions.rows) },
);

/**
 * Returns the entity type and id of a singleton. The type is `contract.name`, which never collides with an
 * ordinary entity type because contract names can't contain ".".
 */
const singletonEntityName = ({ name: contract }: Protocol, name: string): EntityName => ({
  type: `${contract}.${name}`,
  id: name,
});

/**
 * Returns the address of a singleton.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming the invalid options.
 */
export function singletonAddress(protocol: Protocol, options: SingletonOptions<unknown>): string {
  return entityAddress(singletonEntityName(protocol, singletonOptions.read(options).name));
}

interface SingletonHost {
  readonly open: Parameters<typeof createEntityType>[2];
  readonly logger: Logger;
  readonly app: AppDefaults | undefined;
}

/**
 * Validates the options, and returns the configuration of the singleton's entity type.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming the invalid options.
 */
export function createSingletonType(
  actor: Actor,
  given: SingletonOptions<unknown>,
  { open, logger, app }: SingletonHost,
): EntityTypeConfig {
  const { name, args, deduplicateBy, deduplicateForMs, ...options } = singletonOptions.read(given);
  const { type, id } = singletonEntityName(actor.protocol, name);
  // Released programs share these options with their singletons, where they have no effect. Applying them
  // would shorten the life of those singletons' keys.
  const retention = app && { deduplicateBy, deduplicateForMs };
  if (app === undefined && (deduplicateBy ?? deduplicateForMs) !== undefined)
    logger.warn(
      { entities: type },
      'a singleton ignores deduplicateBy and deduplicateForMs, unless it is hosted in defineApp()',
    );
  const shared = { ...options, ...retention, shards: 1, passivateAfterMs: Infinity, args: () => args };
  return { ...createEntityType(actor, shared, open, app), name: type, singletonId: id };
}
