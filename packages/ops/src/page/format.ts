// Formats numbers, durations and addresses for display.

const integerFormat = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });

export const formatCount = (value: number): string => integerFormat.format(value);

export const capitalize = (text: string): string => `${text.charAt(0).toUpperCase()}${text.slice(1)}`;

/** Formats a count with a noun, such as `1 node` or `3 nodes`. */
export function pluralize(value: number, noun: string): string {
  const plural = noun.endsWith('x')
    ? `${noun}es`
    : noun.endsWith('y')
      ? `${noun.slice(0, -1)}ies`
      : `${noun}s`;
  return `${formatCount(value)} ${value === 1 ? noun : plural}`;
}

/** Formats a rate, such as `12` or `0.4`. Rates below 10 keep one decimal place. */
export const formatRate = (value: number | undefined): string =>
  value === undefined ? '–' : value > 0 && value < 10 ? value.toFixed(1) : formatCount(value);

export function formatDuration(ms: number | undefined): string {
  if (ms === undefined) return '–';
  if (ms < 1_000) return `${formatCount(ms)} ms`;
  const seconds = Math.floor(ms / 1_000);
  if (seconds < 120) return `${seconds} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 120) return `${minutes} min`;
  const hours = Math.floor(minutes / 60);
  return hours < 48 ? `${hours} h` : `${Math.floor(hours / 24)} days`;
}

export function formatBytes(value: number): string {
  if (value < 1_000) return `${formatCount(value)} B`;
  return value < 1_000_000 ? `${formatCount(value / 1_000)} kB` : `${(value / 1_000_000).toFixed(1)} MB`;
}

/** Joins names, as in `a`, `a and b`, or `a, b and 3 more`. */
export function formatList(names: readonly string[], max = 5): string {
  const shown = names.length > max ? [...names.slice(0, max - 1), `${names.length - max + 1} more`] : names;
  return shown.length < 2 ? shown.join('') : `${shown.slice(0, -1).join(', ')} and ${shown.at(-1)}`;
}

/** Makes stray spaces and invisible characters visible, so that two different ids never look alike. */
export const revealSpaces = (text: string): string =>
  text
    .replaceAll(/(?<=^|\/) +| {2,}| $/g, (spaces) => '␣'.repeat(spaces.length))
    .replaceAll(/[^\S ]|\p{Cf}/gu, (char) => `\\u{${char.codePointAt(0)?.toString(16)}}`);

/**
 * Shortens an address for display: `entity://cart/ada` becomes `cart/ada`, and
 * `tcp://10.0.0.1:8081/lot-7` becomes `lot-7`.
 */
export const actorName = (address: unknown): string =>
  typeof address === 'string' ? revealSpaces(address.replace(/^(entity:\/\/|\w+:\/\/[^/]*\/)/, '')) : '';
