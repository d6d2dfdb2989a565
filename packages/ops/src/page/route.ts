// Converts between console routes and URL fragments, so that a link, a reload and a node restart all lead to
// the same view. This module is pure.

export interface ConsoleRoute {
  /** The view to show. A URL fragment that names none of these views shows the Overview. */
  readonly view: 'find' | 'entity' | 'reminders' | 'errors' | 'workflows' | 'failed';
  /** The entity type. */
  readonly kind?: string | undefined;
  readonly id?: string | undefined;
  /** The state by which workflow runs are filtered. */
  readonly state?: string | undefined;
  /** The conditions of the filter in a list of workflow runs or failed work. */
  readonly startedBy?: string | undefined;
  readonly label?: string | undefined;
  readonly step?: string | undefined;
  readonly cause?: string | undefined;
  readonly work?: string | undefined;
  readonly exceptTypes?: string | undefined;
  readonly message?: string | undefined;
  readonly error?: string | undefined;
  readonly since?: string | undefined;
  readonly before?: string | undefined;
  /** In the Find view, the search as JSON. In the Workflows view, the cursor of the page. */
  readonly query?: string | undefined;
}

const viewNames: readonly ConsoleRoute['view'][] = [
  'find',
  'entity',
  'reminders',
  'errors',
  'workflows',
  'failed',
];

const conditionNames = [
  'startedBy',
  'label',
  'step',
  'cause',
  'work',
  'exceptTypes',
  'message',
  'error',
  'since',
  'before',
] as const;

export function linkTo({ view, ...rest }: ConsoleRoute): string {
  const definedParams = Object.entries(rest).filter(
    (entry): entry is [string, string] => entry[1] !== undefined,
  );
  return `#/${view}${definedParams.length > 0 ? '?' : ''}${new URLSearchParams(definedParams).toString()}`;
}

export function parseRoute(hash: string): ConsoleRoute | undefined {
  const [, name, rest] = /^#\/(\w+)\??(.*)$/s.exec(hash) ?? [];
  const view = viewNames.find((entry) => entry === name);
  const params = new URLSearchParams(rest);
  const conditions = conditionNames.map((key) => [key, params.get(key) || undefined] as const);
  const [kind, id, state, query] = ['kind', 'id', 'state', 'query'].map(
    (key) => params.get(key) ?? undefined,
  );
  return view && { view, kind, id, state, query, ...Object.fromEntries(conditions) };
}

/** Returns the link to an entity's view, or undefined if the address does not belong to an entity. */
export function linkToActor(address: unknown): string | undefined {
  const [, kind, id] =
    (typeof address === 'string' ? /^entity:\/\/([^/]*)\/(.*)$/s.exec(address) : null) ?? [];
  return kind === undefined ? undefined : linkTo({ view: 'entity', kind, id });
}
