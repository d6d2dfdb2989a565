// The identity file, which records the cluster that a log directory belongs to. It is written last when a log
// is created. A directory without it therefore holds no acknowledged data, and a directory with it but
// without segments has lost data.

import { type FileSystem, storageCorrupt, storageForeign, systemCode } from '@actor/core/plugin';

import { fileHeaderBytes, decodeFileHeader, encodeFileHeader } from './file-header.ts';

const magic = 'actorlog';
export const identityFile = 'identity';

export interface LogIdentity {
  /** The unique id of this log: 16 bytes in hexadecimal. */
  readonly storeId: string;
  readonly clusterName: string;
}

/**
 * Reads the identity file, or returns undefined if it doesn't exist.
 * @throws {@link ActorError} ACTOR_STORAGE_FOREIGN or ACTOR_STORAGE_CORRUPT.
 */
export async function readIdentity(
  files: FileSystem,
  dir: string,
  clusterName: string,
): Promise<LogIdentity | undefined> {
  const bytes = await readFirstSector(files, `${dir}/${identityFile}`);
  if (bytes === undefined) return undefined;
  if (bytes.length < fileHeaderBytes) throw storageCorrupt('its identity file is cut off');
  const body = decodeFileHeader(magic, bytes);
  if (body === 'foreign') throw storageForeign('its identity file has an unknown format');
  if (body === 'future') throw storageForeign('it was written by a newer version');
  if (body === 'corrupt') throw storageCorrupt('its identity file does not match its checksum');
  const found = { storeId: body.toString('hex', 0, 16), clusterName: body.toString('utf8', 16) };
  if (found.clusterName !== clusterName) {
    throw storageForeign(
      `it belongs to cluster ${JSON.stringify(found.clusterName)}, not ${JSON.stringify(clusterName)}`,
    );
  }
  return found;
}

export async function writeIdentity(files: FileSystem, dir: string, identity: LogIdentity): Promise<void> {
  const body = Buffer.concat([Buffer.from(identity.storeId, 'hex'), Buffer.from(identity.clusterName)]);
  const file = await files.open(`${dir}/${identityFile}.tmp`, 'write');
  try {
    await file.write(encodeFileHeader(magic, body), 0);
    await file.datasync();
  } finally {
    await file.close();
  }
  await files.rename(`${dir}/${identityFile}.tmp`, `${dir}/${identityFile}`);
  await files.syncDirectory(dir);
}

async function readFirstSector(files: FileSystem, path: string): Promise<Buffer | undefined> {
  const bytes = Buffer.alloc(fileHeaderBytes);
  try {
    const file = await files.open(path, 'read');
    const length = await file.read(bytes, 0);
    await file.close();
    return bytes.subarray(0, length);
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return undefined;
    throw error;
  }
}
