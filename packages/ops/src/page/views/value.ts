// Renders an application value in JavaScript-like notation, with short values on one line and large ones folded.
// All content is inserted as text, and entity refs become links.

import type { Shown, ShownMessage, ShownState } from '@actor/cluster';
import { formatCount, pluralize } from '../format.ts';
import { createFold } from './fold.ts';
import { actorLink, createBox, type Content, mutedText } from './widgets.ts';

/** The JSON length above which an array or object is split over several lines. */
const singleLineMaxChars = 60;
/** The JSON length above which a value is folded. */
const unfoldedMaxChars = 600;
const unfoldedItemsMax = 50;
const smallObjectFieldsMax = 5;
const stringPreviewChars = 100;

export const valueBlock = (value: Shown): HTMLElement => {
  const pre = createBox('pre', '', ...renderValue(value, ''));
  // The block may scroll, so keyboard users must be able to focus it.
  pre.tabIndex = 0;
  return pre;
};

export const inlineValue = (value: Shown): HTMLElement =>
  createBox('code', '', ...renderValue(value, undefined));

export const stateBlock = (shown: ShownState): HTMLElement =>
  'why' in shown ? mutedText(shown.why) : valueBlock(shown.state);

export const messageLine = ({ name, payload }: ShownMessage): HTMLElement =>
  createBox(
    'span',
    '',
    createBox('strong', '', name),
    payload !== undefined && ' ',
    payload !== undefined && inlineValue(payload),
  );

/**
 * Renders a value recursively.
 * @param indent - The indentation of the line on which the value starts. With undefined, the value stays on
 * one line.
 */
function renderValue(value: Shown, indent: string | undefined): Content {
  if (typeof value === 'string') return [createBox('span', 'text', ...renderString(value))];
  if (typeof value !== 'object' || value === null) return [renderLiteral(String(value))];
  if (Array.isArray(value)) return renderCollection('[', ']', value, indent, renderValue);
  const entries = Object.entries(value as Record<string, Shown>);
  const [tag = '', content] = entries[0] ?? [];
  return entries.length === 1 && tag.startsWith('$')
    ? renderTaggedValue(tag, content, indent)
    : renderObject(entries, indent);
}

function renderString(value: string): Content {
  if (value.length <= unfoldedMaxChars) return [JSON.stringify(value)];
  const characters = Array.from(JSON.stringify(value));
  const rest = characters.splice(stringPreviewChars);
  return [characters.join(''), ...createFold('rest of the string', rest.join(''))];
}

const renderObject = (entries: readonly [string, Shown][], indent: string | undefined): Content =>
  renderCollection('{', '}', entries, indent, ([key, item], inner) => [
    `${/^[\w$…]+$/.test(key) ? key : JSON.stringify(key)}: `,
    ...renderValue(item, inner),
  ]);

function renderTaggedValue(tag: string, content: Shown, indent: string | undefined): Content {
  const list = content as readonly Shown[];
  switch (tag) {
    case '$object':
      return renderObject(Object.entries(content as Record<string, Shown>), indent);
    case '$set':
      return renderCollection('Set [', ']', list, indent, renderValue);
    case '$map':
      return renderCollection('Map {', '}', list, indent, (pair, inner) =>
        Array.isArray(pair)
          ? [...renderValue(pair[0], undefined), ' => ', ...renderValue(pair[1], inner)]
          : renderValue(pair, inner),
      );
    case '$ref':
      return [actorLink(String(list[0]))];
    case '$date':
    case '$number':
      return [renderLiteral(String(content))];
    case '$bigint':
      return [renderLiteral(`${String(content)}n`)];
    case '$undefined':
      return [renderLiteral('undefined')];
    case '$hidden':
      return [createBox('em', 'muted', 'hidden')];
    case '$more':
      return [createBox('em', 'muted', `${formatCount(Number(content))} more`)];
    case '$opaque':
      return [createBox('em', 'muted', `‹${String(content)}›`)];
    default:
      return [`${tag.slice(1)} `, ...renderValue(content, indent)];
  }
}

function renderCollection<T>(
  open: string,
  close: string,
  items: readonly T[],
  indent: string | undefined,
  renderItem: (item: T, indent: string | undefined) => Content,
): Content {
  const chars = JSON.stringify(items).length;
  const inner = indent === undefined || chars <= singleLineMaxChars ? undefined : `${indent}  `;
  const padding = close === '}' && items.length > 0 ? ' ' : '';
  const [first, next, last] =
    inner === undefined ? [padding, ', ', padding] : [`\n${inner}`, `,\n${inner}`, `\n${indent}`];
  const container = createBox('span', '', first);
  for (const [index, item] of items.entries())
    container.append(index > 0 ? next : '', createBox('span', '', ...renderItem(item, inner)));
  container.append(last);
  // A state or a small object shows its fields, and only the large ones among them are folded.
  const showsFields = indent === '' || (open === '{' && items.length <= smallObjectFieldsMax);
  const isFolded = items.length > unfoldedItemsMax || (chars > unfoldedMaxChars && !showsFields);
  const content = isFolded
    ? createFold(pluralize(countItems(items), open === '{' ? 'field' : 'item'), container)
    : [container];
  return [createBox('span', '', open, ...content, close)];
}

/** Counts the items or fields, including those that the node has replaced with a final `$more` marker. */
function countItems(items: readonly unknown[]): number {
  const last = items.at(-1);
  const { $more } = Object(Array.isArray(last) && last[0] === '…' ? last[1] : last) as { $more?: unknown };
  return typeof $more === 'number' ? items.length - 1 + $more : items.length;
}

const renderLiteral = (text: string): HTMLElement => createBox('span', 'plain', text);
