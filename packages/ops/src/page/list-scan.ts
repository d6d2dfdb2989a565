// Reads a paged list from a node, and collects the items that match a filter. Filtering here, on what the console
// may show, can't match data that an `inspect` option hides, and works with nodes of every release.

export interface ListPage<Item, Cursor> {
  readonly items: readonly Item[];
  /** The cursor of the next page. With a filter, even an empty page may have one. */
  readonly next?: Cursor | undefined;
}

export interface PagedList<Item, Cursor> {
  readonly read: (after: Cursor | undefined, limit: number) => Promise<ListPage<Item, Cursor>>;
  readonly pageSizeMax: number;
  readonly idOf: (item: Item) => string;
  /** Undefined if every item matches. */
  readonly matches: ((item: Item) => boolean) | undefined;
}

export interface PageRequest<Cursor> {
  readonly limit: number;
  readonly after?: Cursor | undefined;
}

/** The maximum number of items that one scan reads. */
export const scannedItemsMax = 100_000;

/**
 * Returns up to `limit` matching items, each of them once.
 * @throws Any error that `read` throws.
 */
export async function scanList<Item, Cursor>(
  { read, pageSizeMax, idOf, matches }: PagedList<Item, Cursor>,
  { limit, after }: PageRequest<Cursor>,
): Promise<ListPage<Item, Cursor>> {
  const matchesIn = ({ items }: ListPage<Item, Cursor>): readonly Item[] =>
    matches === undefined ? items : items.filter(matches);
  // An item that changes during the scan can appear on two pages.
  const found = new Map<string, Item>();
  let next = after;
  for (let scanned = 0; found.size < limit && scanned < scannedItemsMax;) {
    const remaining = limit - found.size;
    let page = await read(next, matches === undefined ? Math.min(remaining, pageSizeMax) : pageSizeMax);
    // The page may contain more matches than the caller asked for. They can't simply be dropped, because the
    // page's cursor points past them and the caller would never see them. So read the page again, with a size
    // that ends just before the first extra match.
    const surplus = matchesIn(page)[remaining];
    if (surplus !== undefined) page = await read(next, page.items.indexOf(surplus));
    for (const item of matchesIn(page)) found.set(idOf(item), item);
    scanned += Math.max(1, page.items.length);
    next = page.next;
    if (next === undefined) break;
  }
  return { items: [...found.values()], next };
}
