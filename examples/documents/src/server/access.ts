// Who may open a document. Each change of a member's role also updates their list of documents, and closes their sockets.

import { collection, type Headers, refuse } from '@actor/core';
import { type Access, rejections, type Role } from '../contract.ts';
import { Library } from './library.ts';
import { type Context, Document } from './protocol.ts';

/** The members are part of the state, which each edit writes. The state also lists this many removed members. */
const membersMax = 200;
/** The removed members for whom the state has no room. An entry in the state overrides this one. */
const Removed = collection<true>('removed');

interface Caller {
  readonly headers?: Headers | undefined;
  readonly state: { readonly members: ReadonlyMap<string, Role | 'none'> };
}

export const userOf = ({ headers }: Caller): string => headers?.['subject'] ?? '';

export function roleOf(ctx: Caller): Role | undefined {
  const role = ctx.state.members.get(userOf(ctx));
  return role === 'none' ? undefined : role;
}

const ranks: Readonly<Record<Role, number>> = { reader: 0, editor: 1, owner: 2 };

/** Returns the caller's role, and refuses the call if that is less than `least`. */
export function requireRole(ctx: Caller, least: Role): Role {
  if (ctx.state.members.size === 0) throw refuse(Document, 'missing');
  const role = roleOf(ctx);
  if (role === undefined || ranks[role] < ranks[least]) throw refuse(Document, 'forbidden');
  return role;
}

/**
 * Refuses a change that another has overtaken, so that a request which the network has delayed can't undo a later one.
 * The title has its own revision, or an editor could prevent their own removal by renaming the document continuously.
 */
function startRevision(ctx: Context, field: 'titleRevision' | 'accessRevision'): void {
  requireRole(ctx, field === 'titleRevision' ? 'editor' : 'owner');
  const [base, revision] = [ctx.headers?.['revision'], ctx.state[field] ?? 0];
  if (base !== undefined && base !== String(revision)) throw refuse(Document, 'outdated');
  ctx.state[field] = revision + 1;
}

function updateLibrary(ctx: Context, user: string, role: Role | 'none'): void {
  const library = ctx.outbox(Library, user).tell;
  if (role === 'none') library.remove(ctx.entityId);
  else library.put({ id: ctx.entityId, title: ctx.state.title, role });
}

function setRole(ctx: Context, user: string, role: Role | 'none'): void {
  const { members } = ctx.state;
  if (members.get(user) === role) return;
  const removed = [...members.set(user, role).keys()].filter((one) => members.get(one) === 'none');
  if (members.size - removed.length > membersMax) throw refuse(Document, 'full');
  const earliest = removed.find((one) => one !== user);
  if (earliest !== undefined && removed.length > membersMax) {
    members.delete(earliest);
    ctx.collection(Removed).put(earliest, true);
  }
  updateLibrary(ctx, user, role);
  // A reader who becomes an editor must sync again, because its earlier updates were ignored.
  const why = role === 'none' ? rejections.forbidden : { code: 1012, reason: 'Your role has changed.' };
  const { sockets } = ctx.local;
  // The handlers before this one may open sockets of the user, so the list is complete only after the commit.
  ctx.afterCommit(() => sockets.all().forEach((socket) => socket.subject === user && socket.abort(why)));
}

export const accessHandlers = {
  create(ctx: Context, title: string): void {
    if (ctx.state.members.size > 0) return void requireRole(ctx, 'owner');
    if (userOf(ctx) === '') throw refuse(Document, 'forbidden');
    ctx.state.title = title;
    setRole(ctx, userOf(ctx), 'owner');
  },

  async join(ctx: Context): Promise<void> {
    const [{ members, linkAccess }, user] = [ctx.state, userOf(ctx)];
    if (!members.has(user) && linkAccess !== 'none' && !(await ctx.collection(Removed).get(user)))
      setRole(ctx, user, linkAccess);
    requireRole(ctx, 'reader');
  },

  rename(ctx: Context, title: string): void {
    startRevision(ctx, 'titleRevision');
    ctx.state.title = title;
    for (const [user, role] of ctx.state.members) updateLibrary(ctx, user, role);
  },

  shareLink(ctx: Context, access: Access): void {
    startRevision(ctx, 'accessRevision');
    ctx.state.linkAccess = access;
  },

  share(ctx: Context, { user, access }: { user: string; access: Access }): void {
    startRevision(ctx, 'accessRevision');
    if (user === userOf(ctx)) throw refuse(Document, 'forbidden');
    setRole(ctx, user, access);
  },

  remove(ctx: Context): void {
    requireRole(ctx, 'owner');
    for (const user of ctx.state.members.keys()) updateLibrary(ctx, user, 'none');
    ctx.delete();
  },
};
