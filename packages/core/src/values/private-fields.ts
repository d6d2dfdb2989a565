// Finds private instance fields in the source of a class, because JavaScript has no reflection for them. Private methods, accessors and
// static fields hold no data of an instance, so they don't count.

/**
 * Matches private fields in transpiled code: the WeakMap pattern that TypeScript emits for older engines, and
 * the helper calls of esbuild, Babel and SWC.
 */
const transpiledFieldPattern =
  /(?<!Reflect)\.set\(this,|__privateAdd\(this,\s*[\w$]+,|__privateSet\(this,|PrivateFieldInit|private_field_init/;

const commentPattern = /\/\/.*|\/\*[^]*?\*\//y;
const tokenPattern = /"(?:\\[^]|[^"\\\n])*"|'(?:\\[^]|[^'\\\n])*'|#?[\p{ID_Continue}$]+|[^]/uy;
const regExpLiteralPattern = /\/(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\\[\n])+\//y;
/** The text of a template literal, up to its end or its next placeholder. */
const templateTextPattern = /[`}](?:\\[^]|\$(?!\{)|[^`\\$])*(?:`|\$\{)/y;
/** After these tokens, a slash starts a regular expression instead of a division. */
const tokenBeforeRegExpPattern = /^(?:[(,=:[!&|?{;>]|return)$/;
/**
 * Matches the source that follows a `#name` which holds no data: a method, a `#name in object` check, or a
 * field that is initialized with a function.
 */
const nonDataMemberPattern = /\s*(?:\(|in\b|=\s*(?:async\s*)?(?:function\b|(?:[\w$]+|\([^()]*\))\s*=>))/y;

/** Returns true if the class with this source gives each instance a private field. */
export function declaresPrivateField(source: string): boolean {
  if (transpiledFieldPattern.test(source)) return true;
  if (!source.includes('#')) return false;
  let at = 0;
  const match = (pattern: RegExp): string | undefined => {
    pattern.lastIndex = at;
    return pattern.exec(source)?.[0];
  };
  const open: ('block' | 'placeholder')[] = [];
  let previous = '';
  while (at < source.length) {
    const first = source.charAt(at);
    const skipped = /\s/.test(first) ? first : match(commentPattern);
    if (skipped !== undefined) {
      at += skipped.length;
      continue;
    }
    const isTemplate = first === '`' || (first === '}' && open.pop() === 'placeholder');
    const literal = isTemplate
      ? templateTextPattern
      : tokenBeforeRegExpPattern.test(previous)
        ? regExpLiteralPattern
        : tokenPattern;
    const text = match(literal) ?? match(tokenPattern) ?? first;
    at += text.length;
    if (text === '{') open.push('block');
    else if (isTemplate && text.endsWith('${')) open.push('placeholder');
    const isMember = first === '#' && open.length === 1 && previous !== '.' && previous !== 'static';
    if (isMember && match(nonDataMemberPattern) === undefined) return true;
    previous = text;
  }
  return false;
}
