// A document's messages, its stored state, and what it holds in memory.

import { ask, type ContextOf, protocol, refusals, type Runtime, stream, tell } from '@actor/core';
import type * as Y from 'yjs';
import { z } from 'zod';
import { blobMessages, type BlobRef, blobState } from '../blobs/index.ts';
import {
  type Access,
  type DocumentInfo,
  documentMaxBytes,
  type Role,
  titleMaxLength,
  type VersionInfo,
} from '../contract.ts';
import { type Socket, socketMessages, Sockets } from '../sockets/index.ts';
import type { Cursor } from './frames.ts';

type Forbidden = { forbidden: void; missing: void };
/** The header `revision` is no longer that of the document. */
type Outdated = Forbidden & { outdated: void };
const title = z.string().max(titleMaxLength);
const access = z.enum(['editor', 'reader', 'none']);

export const Document = protocol('document', {
  /** Call it through `createDocument`, which checks the owner's limit. */
  create: ask(title, z.void(), refusals<Forbidden>()),
  /** Makes the caller a member, if the link admits them. */
  join: ask<void, void, Forbidden & { full: void }>(),
  info: ask<void, DocumentInfo, Forbidden>(),
  rename: ask(title, z.void(), refusals<Outdated>()),
  shareLink: ask(access, z.void(), refusals<Outdated>()),
  share: ask(
    z.object({ user: z.string().max(100), access }),
    z.void(),
    refusals<Outdated & { full: void }>(),
  ),
  remove: ask<void, void, Forbidden>(),

  content: ask<void, Uint8Array, Forbidden>(),
  addVersion: ask<{ key: string; blob: BlobRef }, void, Forbidden>(),
  version: stream<string, Uint8Array, Forbidden & { notFound: void }>(),

  // The document sends these to itself.
  adoptUpdate: ask<BlobRef>(),
  compact: tell(),
  adoptSnapshot: ask<{ blob: BlobRef; log: LogRange }>(),
  trim: tell(),

  ...socketMessages,
  ...blobMessages,
});

/** The updates from number `first` up to, but excluding, `next`, and their total size. */
export interface LogRange {
  first: number;
  next: number;
  bytes: number;
}

/** The node that hosts the entity. */
export interface Host {
  readonly name: string;
  readonly runtime: Runtime;
}

/** @param _ - the entity's `args` */
export const state = (_: Host) => ({
  title: '',
  titleRevision: undefined as number | undefined,
  accessRevision: undefined as number | undefined,
  linkAccess: 'none' as Access,
  members: new Map<string, Role | 'none'>(),
  snapshot: null as BlobRef | null,
  /** The updates that the snapshot lacks. */
  log: { first: 0, next: 0, bytes: 0 },
  versions: [] as (VersionInfo & BlobRef)[],
  blobs: blobState(),
});

type State = ReturnType<typeof state>;

export interface Local {
  /** Has every stored update, and no other. It is loaded on first use. */
  doc: Y.Doc | undefined;
  readonly sockets: Sockets<Cursor>;
  /** The sockets that have been sent the updates that they lack. */
  readonly synced: WeakSet<Socket<Cursor>>;
  /** For each socket, how many of its large updates are being written, and whether a flush waits for them. */
  readonly uploads: WeakMap<Socket<Cursor>, { count: number; isFlushing: boolean }>;
  /** The large updates that are being written as blobs. Each function shows its update once that is adopted. */
  readonly arriving: Map<string, (ctx: Context) => void>;
  arrivingBytes: number;
  /** The approximate size of the content that has been deleted since the snapshot. */
  deletedBytes: number;
  /** No compaction starts before this time, which is Infinity while one runs. */
  compactAtMs: number;
}

export const local = (): Local => ({
  doc: undefined,
  // Half of the queue has room for two editors who each load a full document.
  sockets: new Sockets({ queueMaxBytes: 4 * documentMaxBytes }),
  synced: new WeakSet(),
  uploads: new WeakMap(),
  arriving: new Map(),
  arrivingBytes: 0,
  deletedBytes: 0,
  compactAtMs: 0,
});

export type Context = ContextOf<typeof Document, { state: State; local: Local; args: Host }>;
