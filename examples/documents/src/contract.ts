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
  readonly author: string;
  readonly savedAtMs: number;
}

export interface DocumentInfo extends DocumentEntry {
  readonly linkAccess: Access;
  readonly members: readonly { readonly user: string; readonly role: Role | 'none' }[];
  readonly versions: readonly VersionInfo[];
  /** The node that has loaded the document. */
  readonly host: string;
}

export const socketPath = '/sync/';
export const titleMaxLength = 100;
export const ownedDocumentsMax = 1_000;
export const documentMaxBytes = 32 * 2 ** 20;

/** Reconnecting doesn't help after these. */
export const rejections = {
  invalid: { code: 4400, reason: 'The server could not read a change.' },
  forbidden: { code: 4403, reason: 'You have no access to this document.' },
  full: { code: 4413, reason: 'The document is full, so your last change was not saved.' },
} as const;

/** Returns what other editors see of a user such as `Jade Maple#5f3a…`. */
export function profileOf(user: string): { id: string; name: string; color: string } {
  const hue = (parseInt(user.slice(-4), 16) || 0) % 360;
  return { id: user, name: user.replace(/#.*/, ''), color: `hsl(${hue}, 62%, 42%)` };
}
