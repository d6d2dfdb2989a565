// The list protocol that the tests of views expose, as an actor and as a stored entity.
import { actor, ask, durable, protocol, refusals, refuse, tell, userView, view } from '@actor/core';
import { z } from 'zod';

const item = z.object({ text: z.string(), by: z.string(), at: z.date() });

export const List = protocol('list', {
  add: ask(z.string()),
  post: tell(z.string()),
  /** Adds the item, and then refuses. Only the actor keeps the item. */
  addAndRefuse: ask(z.string(), undefined, refusals<{ late: object }>()),
  ban: ask(z.string()),
  texts: view(undefined, z.array(z.string())),
  items: view(undefined, z.array(item)),
  /** The texts that start with the parameter. */
  search: view(z.string(), z.array(z.string())),
  mine: userView(undefined, z.array(z.string()), refusals<{ banned: object }>()),
  broken: view(undefined, z.string()),
  hidden: view(undefined, z.string()),
});

export const listMessages = [...List.methods.keys()].filter((name) => name !== 'hidden') as 'add'[];

type Item = z.infer<typeof item>;
interface ListContext {
  readonly state: { readonly items: Item[]; banned: string };
  readonly headers?: Readonly<Record<string, string>> | undefined;
}
interface ViewContext {
  readonly state: { readonly items: readonly Item[]; readonly banned: string };
}

function add(ctx: ListContext, text: string): void {
  ctx.state.items.push({ text, by: ctx.headers?.['subject'] ?? '', at: new Date(0) });
}

const definition = {
  state: () => ({ items: [] as Item[], banned: '' }),
  views: {
    texts: ({ state }: ViewContext) => state.items.map(({ text }) => text),
    items: ({ state }: ViewContext) => state.items,
    search: ({ state }: ViewContext, start: string) =>
      state.items.map(({ text }) => text).filter((text) => text.startsWith(start)),
    mine({ state, subject }: ViewContext & { readonly subject: string }) {
      if (subject === state.banned) throw refuse(List, 'banned', {});
      return state.items.filter(({ by }) => by === subject).map(({ text }) => text);
    },
    broken() {
      throw new Error('postgres://user:password@db is away');
    },
    hidden: () => 'secret',
  },
  on: {
    add,
    post: add,
    addAndRefuse(ctx: ListContext, text: string) {
      add(ctx, text);
      throw refuse(List, 'late', {});
    },
    ban: (ctx: ListContext, subject: string) => void (ctx.state.banned = subject),
  },
};

export const list = actor(List, definition);
export const storedList = durable(List, definition);
