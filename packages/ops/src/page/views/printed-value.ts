// Parses a value that the operator has typed: JSON, or the notation in which `value.ts` prints values, such as
// `{ id: 7n, at: 2026-01-31T09:00:00.000Z }`. The result is JSON with type tags. This module is pure.

const tokenPattern =
  /"(?:[^"\\]|\\.)*"|\d{4}-\d\d-\d\dT[\d:.]+Z|-?\d+n|[\w$]+(?=\s*:)|-?Infinity|NaN|undefined|Set\s*\[|Map\s*\{(?:\s*\})?|=>|[[\]{},]/g;

const mapEnd = ']]}';

/** @throws SyntaxError if the text is in neither notation. */
export function parsePrintedValue(text: string): unknown {
  // For each open bracket, the text that replaces its closing bracket, if any.
  const closers: string[] = [];
  const open = (opener: string, closer: string): string => (closers.push(closer), opener);
  const translate = (token: string, offset: number): string => {
    if (token.startsWith('"')) return token;
    if (/^\s*:/.test(text.slice(offset + token.length))) return `"${token}"`;
    if (token === '[' || token === '{') return open(token, '');
    if (token === ']' || token === '}') return closers.pop() || token;
    if (token === ',') return closers.at(-1) === mapEnd ? '],[' : token;
    if (token === '=>') return closers.at(-1) === mapEnd ? ',' : token;
    if (token.startsWith('Set')) return open('{"$set":[', ']}');
    if (token.startsWith('Map')) return token.endsWith('}') ? '{"$map":[]}' : open('{"$map":[[', mapEnd);
    if (token === 'undefined') return '{"$undefined":true}';
    if (token.endsWith('n')) return `{"$bigint":"${token.slice(0, -1)}"}`;
    return `{"${token.endsWith('Z') ? '$date' : '$number'}":"${token}"}`;
  };
  return JSON.parse(text.replaceAll(tokenPattern, translate));
}
