// Lists the storage formats of other packages that earlier releases can't read. A node announces in its
// handshake that it supports them. The list is here because the handshake may happen before the application
// loads such a package. All packages are released together, so the cluster package knows which formats they
// support.

/** The name of a stored format that earlier releases can't read. See {@link ClusterManager.allMembersSupport}. */
export type StoredFormat =
  | 'workflow-hashed-keys'
  | 'queued-asks'
  | 'buffered-reports'
  | 'feed-tokens'
  | 'chat-items';

export const storedFormats: readonly StoredFormat[] = [
  'workflow-hashed-keys',
  'queued-asks',
  'buffered-reports',
  'feed-tokens',
  'chat-items',
];
