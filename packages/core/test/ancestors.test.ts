import { describe, expect, test } from 'vitest';

import { syncAncestors } from '../src/plugin/index.ts';

/**
 * Syncs a path under the mount point `/volume`, where syncing any directory above it fails with this code.
 */
async function sync(code: string): Promise<readonly string[]> {
  const synced: string[] = [];
  const syncDirectory = async (path: string): Promise<void> => {
    if (!path.startsWith('/volume')) throw Object.assign(new Error(code), { code });
    synced.push(path);
  };
  await syncAncestors({ syncDirectory }, '/volume/data/log');
  return synced;
}

describe('syncAncestors', () => {
  test.each(['EACCES', 'EPERM', 'EINVAL', 'ENOTSUP', 'EROFS'])(
    'syncAncestors skips a directory whose sync fails with %s',
    async (code) => {
      expect(await sync(code)).toEqual(['/volume', '/volume/data']);
    },
  );

  test('syncAncestors rejects if a directory is missing or has an I/O error', async () => {
    await expect(sync('EIO')).rejects.toThrow('EIO');
    await expect(sync('ENOENT')).rejects.toThrow('ENOENT');
  });
});
