// Stored formats of other packages that earlier releases can't read. A node announces them in its handshake, which may happen before the
// application loads such a package. All packages of one release have the same version, so the cluster can speak for them.

export type StoredFormat = 'workflow-hashed-keys';

export const storedFormats: readonly StoredFormat[] = ['workflow-hashed-keys'];
