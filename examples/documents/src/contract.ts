// What the server and the page agree on.

export type Role = 'owner' | 'editor' | 'reader';
/** What an owner can grant. A member with `none` is locked out, even if the link would admit them. */
export type Access = 'editor' | 'reader' | 'none';

export interface DocumentEntry {
  readonly id: string;
  readonly title: string;
  readonly role: Role;
}

export interface VersionInfo {
  readonly id: string;
  /** The page chooses it, so that a repeated request saves one version. */
  readonly key: string;
  readonly author: string;
  readonly savedAtMs: number;
}

export interface DocumentInfo extends DocumentEntry {
  /** These count the changes of the title and of the access. A change names the revision that it is based on. */
  readonly titleRevision: number;
  readonly accessRevision: number;
  readonly linkAccess: Access;
  readonly members: readonly { readonly user: string; readonly role: Role | 'none' }[];
  readonly versions: readonly VersionInfo[];
  /** The node that has loaded the document. */
  readonly host: string;
}

export const socketPath = '/sync/';
export const titleMaxLength = 100;
export const versionsMax = 20;
export const ownedDocumentsMax = 1_000;
export const documentMaxBytes = 32 * 2 ** 20;

/** The message types that the page adds to y-websocket's protocol. */
export const messageTypes = {
  /** A piece of a large message. Only a client that offers `piecesProtocol` gets these. */
  piece: 100,
  lastPiece: 101,
  /** The server returns this message once it has stored all updates that the socket sent before it. */
  flush: 102,
} as const;
export const piecesProtocol = 'y-websocket-pieces';

/** Reconnecting doesn't help after these. */
export const rejections = {
  invalid: { code: 4400, reason: 'The server could not read a change.' },
  forbidden: { code: 4403, reason: 'You have no access to this document.' },
  missing: { code: 4404, reason: 'This document was deleted, or has never existed.' },
  full: { code: 4413, reason: 'The document is full, so your last change was not saved.' },
} as const;

/** Returns what other editors see of a user such as `Jade Maple#5f3a…`. The digits tell guests of one name apart. */
export function profileOf(user: string): { id: string; name: string; color: string } {
  const hue = (parseInt(user.slice(-4), 16) || 0) % 360;
  return { id: user, name: user.replace(/#(.{0,5}).*/, ' $1'), color: `hsl(${hue}, 62%, 42%)` };
}
