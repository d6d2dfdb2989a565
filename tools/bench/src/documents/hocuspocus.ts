// Loads Hocuspocus, which is fetched on first use, because it needs a newer Node.js than the workspace supports.
import { createRequire } from 'node:module';
import type * as Y from 'yjs';
import { fetchPackage, folderOf, type NpmPackage } from '../request/peers/packages.ts';

const hocuspocusPackage: NpmPackage = {
  name: '@hocuspocus/server',
  version: '4.8.0',
  manifest: {
    dependencies: {
      '@hocuspocus/extension-sqlite': '4.7.0',
      '@hocuspocus/provider': '4.8.0',
      yjs: '13.6.33',
    },
    // Earlier versions download their binary in an install script.
    overrides: { 'better-sqlite3': '13.2.0' },
  },
};

/** Throws if Hocuspocus can't run here. */
export function prepareHocuspocus(): void {
  if (parseInt(process.versions.node, 10) < 22) throw new Error('It needs Node.js 22 or newer.');
  fetchPackage(hocuspocusPackage);
}

interface Provider {
  readonly synced: boolean;
  on(event: 'disconnect', listener: () => void): void;
  destroy(): void;
}

interface Modules {
  '@hocuspocus/server': { Server: new (options: object) => { listen(): Promise<unknown> } };
  '@hocuspocus/extension-sqlite': { SQLite: new (options: { database: string }) => object };
  '@hocuspocus/provider': { HocuspocusProvider: new (options: object) => Provider };
  yjs: typeof Y;
}

export const loadHocuspocus = <N extends keyof Modules>(name: N): Modules[N] =>
  createRequire(`${folderOf(hocuspocusPackage)}/`)(name) as Modules[N];
