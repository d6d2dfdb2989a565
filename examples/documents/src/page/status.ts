// Decides what the page says about a document. It says "Saved" only if the server has confirmed every change.

import { documentMaxBytes } from '../contract.ts';
import type { Session } from './session.ts';

export interface Status {
  readonly kind: 'loading' | 'saved' | 'read-only' | 'saving' | 'offline' | 'failed';
  readonly label: string;
  /** What has failed, and how to go on. */
  readonly notice?: string;
}

const rejectionNotices = {
  full:
    `This document is full (${documentMaxBytes / 2 ** 20} MB), so your latest edits are not saved. Delete what you added ` +
    'last, and retry. Or copy your edits into a new document, discard them here, and delete images to make room.',
  invalid:
    'The server could not read your latest edits, so they are not saved. Copy them, and then discard them.',
};

export function statusOf(session: Session): Status {
  const { content, refusal, role, hasUnsentEdits, isPending } = session;
  const notSaved = (notice: string): Status => ({ kind: 'failed', label: 'Not saved', notice });
  if (refusal && hasUnsentEdits) return notSaved(`${refusal} Your latest edits are not saved.`);
  if (refusal) return { kind: 'failed', label: 'Unavailable', notice: refusal };
  if (role === 'reader' && hasUnsentEdits)
    return notSaved('You can only view this document now, so your latest edits are not saved.');
  if (content.rejection) return notSaved(rejectionNotices[content.rejection]);
  const { wsconnected, wsUnsuccessfulReconnects, synced } = content.provider;
  if (!session.isReachable || (!wsconnected && wsUnsuccessfulReconnects > 0))
    return { kind: 'offline', label: isPending ? 'Not saved yet. Reconnecting…' : 'Reconnecting…' };
  if (!content.isLoaded) return { kind: 'loading', label: 'Loading…' };
  if (isPending) return { kind: 'saving', label: 'Saving…' };
  if (!synced) return { kind: 'loading', label: 'Loading…' };
  return role === 'reader' ? { kind: 'read-only', label: 'View only' } : { kind: 'saved', label: 'Saved' };
}
