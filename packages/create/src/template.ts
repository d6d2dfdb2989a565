// Renders the files of `template/` for one combination of features. Every project gets the files of `base`. Each other
// folder is named after a condition, and adds or replaces whole files. Directives in comments select lines of a file:
//
// - `#if web` or `#if !web` on its own comment line starts a block that runs to `#else` or `#end`.
// - `code // #if web` applies to that line only.
// - `__name__` is replaced with a value.
//
// `_gitignore` becomes `.gitignore`, because npm would not pack a file with that name.

import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

export interface TemplateVariant {
  readonly conditions: Readonly<Record<string, boolean>>;
  readonly values: Readonly<Record<string, string>>;
}

const templateFolder = fileURLToPath(new URL('../template', import.meta.url));
const directivePattern = /^(.*?)\s*(?:\/\/ |# |<!-- )#(if|else|end)(?: (!?\w+))?(?: -->)?$/;

/** Returns the rendered files, keyed by their path in the generated project. */
export function renderTemplate(variant: TemplateVariant): Map<string, string> {
  const files = new Map<string, string>();
  const layers = readdirSync(templateFolder).filter((name) => variant.conditions[name]);
  for (const layer of ['base', ...layers]) {
    const folder = join(templateFolder, layer);
    for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
      if (!entry.isFile()) continue;
      const path = join(entry.parentPath, entry.name);
      files.set(relative(folder, path).replace(/^_/, '.'), render(readFileSync(path, 'utf8'), variant));
    }
  }
  return files;
}

function render(text: string, { conditions, values }: TemplateVariant): string {
  const evaluate = (condition: string): boolean =>
    lookUpOrThrow(conditions, condition.replace('!', '')) !== condition.startsWith('!');
  const blockStack: boolean[] = [];
  const lines: string[] = [];
  for (const line of text.split(/\r?\n/)) {
    const [, code = line, keyword, condition = ''] = directivePattern.exec(line) ?? [];
    if (keyword === 'end') blockStack.pop();
    else if (keyword === 'else') blockStack.push(!blockStack.pop());
    else if (keyword === 'if' && code === '') blockStack.push(evaluate(condition));
    else if (!blockStack.includes(false) && (keyword === undefined || evaluate(condition))) lines.push(code);
  }
  return lines.join('\n').replaceAll(/__([a-zA-Z]+)__/g, (_, name: string) => lookUpOrThrow(values, name));
}

function lookUpOrThrow<T>(table: Readonly<Record<string, T>>, name: string): T {
  const value = table[name];
  if (value === undefined)
    throw new Error(`The template refers to "${name}", which is not a known condition or value.`);
  return value;
}
