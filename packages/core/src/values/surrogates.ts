// Escapes lone surrogates reversibly. Such a surrogate results when `slice` cuts an emoji in half, and UTF-8
// can't represent it. The escape is used for names and keys whose readers reject invalid UTF-8.
//
// A lone surrogate becomes the noncharacter U+FFFF followed by four hex digits. A node that doesn't know the
// escape sees a valid string that collides with no real name.

const escapeMarker = '\uFFFF';
/**
 * Matches the characters to escape: lone surrogates, and any U+FFFF that is followed by hex digits which
 * would make it look like an escape sequence.
 */
const charsToEscapePattern = /\p{Surrogate}|\uFFFF(?=d[89a-f][\da-f]{2}|ffff)/gu;
const escapeSequencePattern = /\uFFFF(d[89a-f][\da-f]{2}|ffff)/g;

/**
 * Returns a well-formed string from which {@link unescapeSurrogates} restores `text`. Ordinary text is returned as it is.
 * @experimental
 */
export function escapeSurrogates(text: string): string {
  if (text.isWellFormed() && !text.includes(escapeMarker)) return text;
  return text.replace(charsToEscapePattern, (unit) => escapeMarker + unit.charCodeAt(0).toString(16));
}

/**
 * Reverses {@link escapeSurrogates}.
 * @experimental
 */
export function unescapeSurrogates(text: string): string {
  if (!text.includes(escapeMarker)) return text;
  return text.replace(escapeSequencePattern, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
}
