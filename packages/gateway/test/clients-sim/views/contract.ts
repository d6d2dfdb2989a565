// The protocol of the simulated application, and what each of its views must show. A document is a list of unique
// lines, so a value reveals which writes it includes.
import { ask, protocol, refusals, tell, userView, view } from '@actor/core';
import { z } from 'zod';

/**
 * A line has the form `<verb subject number>`. `revoke` and `restore` control the subject's access to `mine`. The
 * store rejects a write with a `rejected` line, and handlers fail or refuse after adding a `draft`.
 * The view `last` throws while the newest line is a `poison`.
 */
export type Verb = 'add' | 'revoke' | 'restore' | 'rejected' | 'draft' | 'poison';
export const linePattern = /<[a-z]+ [a-z]+ \d+>/g;

const line = z.string();
const lines = z.array(line);
const declined = refusals({ declined: undefined });

const messages = {
  /** Adds the line, and waits a while before the commit. */
  save: ask(line),
  /** Adds the line without waiting, so several calls can share a write. */
  append: ask(line),
  post: tell(line),
  /** Changes the state for a while. The handler then refuses, unless the store will reject the line. */
  tryOut: ask(line, z.void(), declined),
  crash: ask(line),
  /** Sends the line to the first document through the outbox. */
  forward: ask(line, z.void(), declined),
  receive: tell(line),
  erase: ask(),
  /** Changes the state, blocks the mailbox, and finally refuses. */
  block: ask(line, z.void(), declined),
};

/** The versions of the application. Version 0 has no views, and version 2 adds a view and two fields. */
export type Version = 0 | 1 | 2;

export const DocumentV0 = protocol('document', messages);

const whole = z.object({ lines, filler: z.string() });
const firstViews = {
  all: view(undefined, whole),
  last: view(z.number(), lines),
  mine: userView(undefined, z.object({ subject: z.string(), lines }), refusals({ revoked: undefined })),
};
export const DocumentV1 = protocol('document', { ...messages, ...firstViews });

const secondMessages = { ...messages, ...firstViews, recent: view(undefined, lines) };
/** What the gateways of version 2 expose. */
export const Document = protocol('document', {
  ...secondMessages,
  all: view(undefined, whole.extend({ count: z.number() })),
});
/** What the entities of version 2 implement. No gateway exposes `notes`. */
export const InternalDocument = protocol('document', {
  ...secondMessages,
  all: view(undefined, whole.extend({ count: z.number(), notes: z.string() })),
});

export const exposedProtocols = [DocumentV0, DocumentV1, Document] as const;
/** The sorted fields of the view `all` that a gateway of each version sends. */
export const exposedFields = ['', 'filler,lines', 'count,filler,lines'] as const;
export const recentCount = 4;

export const documentIds = ['a', 'b'] as const;

export type Query =
  | { readonly view: 'all' | 'recent' }
  | { readonly view: 'last'; readonly count: number }
  | { readonly view: 'mine'; readonly subject: string };

export const linesOf = (all: readonly string[], subject: string): string[] =>
  all.filter((one) => one.includes(` ${subject} `));

export const isRevoked = (all: readonly string[], subject: string): boolean =>
  linesOf(all, subject)
    .findLast((one) => /^<(revoke|restore) /.test(one))
    ?.startsWith('<revoke') === true;

export const isPoisoned = (all: readonly string[]): boolean => all.at(-1)?.startsWith('<poison') === true;

/** The outcomes of a view that has refused its user, or has thrown. Any other outcome is the text of its lines. */
export const refused = 'a refusal';
export const thrown = 'an exception';

export function expectedOutcome(query: Query, all: readonly string[]): string {
  if (query.view === 'last') return isPoisoned(all) ? thrown : all.slice(-query.count).join('');
  if (query.view === 'mine')
    return isRevoked(all, query.subject) ? refused : linesOf(all, query.subject).join('');
  return (query.view === 'all' ? all : all.slice(-recentCount)).join('');
}
