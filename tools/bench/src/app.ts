// Hosts a benchmark's entities as an application does, so that they have the defaults that users get.
import * as clusterPackage from '@actor/cluster';
import type { StateStoreFactory } from '@actor/core';

/** Up to release a5a7a689, whose packages `--against` may borrow, an application passed these options itself. */
const editionOptions = { deduplicateBy: 'time', handlerTimeoutMs: 30_000, serializePayloads: true } as const;

/** @param host - hosts the entities, and adds `defaults` to their options. These are empty if `defineApp` exists. */
export function hostApp<H>(
  cluster: clusterPackage.ClusterManager,
  store: StateStoreFactory,
  host: (defaults: object) => H,
): H {
  const { defineApp } = clusterPackage as Partial<typeof clusterPackage>;
  if (defineApp === undefined) return host({ ...editionOptions, store });
  return defineApp({ edition: 2027 }, () => host({}))(cluster, store);
}
