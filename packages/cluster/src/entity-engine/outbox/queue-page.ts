// The size of a page that is read from an outbox queue. A store ends the page before the message that doesn't fit, so
// the limit leaves room for the largest message beside a page that doesn't count as full.

import type { QueuedMessage } from '@actor/core/plugin';
import { changesMaxBytes } from './staged-changes.ts';

/** An upper bound for the content of an entity's message, with its Base64 and the failure that returns it. */
const contentMaxBytes = 1.5 * changesMaxBytes;

export const pageMaxBytes: number = changesMaxBytes + contentMaxBytes;

/** Returns true if the page has reached its count or size limit, so the queue may hold more messages. */
export const isPageFull = (page: readonly QueuedMessage[], limit: number): boolean =>
  page.length === limit || page.reduce((sum, { content }) => sum + content.length, 0) > changesMaxBytes;
