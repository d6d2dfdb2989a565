// Where the page is, as the part of its address after `#`: so a link, a reload and a restart of the node lead to the same view. Pure.

export interface Place {
  /** Any other is the view Now. */
  readonly view: 'find' | 'entity' | 'reminders' | 'errors' | 'workflows';
  readonly kind?: string | undefined;
  readonly id?: string | undefined;
  /** Of the runs of a workflow. */
  readonly state?: string | undefined;
  /** Of the runs of a workflow: the text that their error contains. */
  readonly error?: string | undefined;
  /** Of Find: what is searched for, as JSON. Of Workflows: the page. */
  readonly query?: string | undefined;
}

const views: readonly Place['view'][] = ['find', 'entity', 'reminders', 'errors', 'workflows'];

export function linkTo({ view, ...rest }: Place): string {
  const known = Object.entries(rest).filter((one): one is [string, string] => one[1] !== undefined);
  return `#/${view}${known.length > 0 ? '?' : ''}${new URLSearchParams(known).toString()}`;
}

export function placeOf(hash: string): Place | undefined {
  const [, name, rest] = /^#\/(\w+)\??(.*)$/s.exec(hash) ?? [];
  const view = views.find((one) => one === name);
  const told = new URLSearchParams(rest);
  const [kind, id, state, error, query] = ['kind', 'id', 'state', 'error', 'query'].map(
    (key) => told.get(key) ?? undefined,
  );
  return view && { view, kind, id, state, error, query };
}

/** Undefined for the address of an actor that is no entity. */
export function linkToActor(address: unknown): string | undefined {
  const [, kind, id] =
    (typeof address === 'string' ? /^entity:\/\/([^/]*)\/(.*)$/s.exec(address) : null) ?? [];
  return kind === undefined ? undefined : linkTo({ view: 'entity', kind, id });
}
