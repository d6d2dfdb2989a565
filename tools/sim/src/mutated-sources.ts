// Injects a bug into built files while they are loaded. Unlike a mutated copy, this works for a package that other
// packages import, and for a bug that spans two packages.

/** The mutated source of each file, by its URL. */
export type MutatedSources = Readonly<Record<string, string>>;

const dataUrl = (source: string): string => `data:text/javascript,${encodeURIComponent(source)}`;

const hooks = dataUrl(`let sources;
  export const initialize = (data) => void (sources = data);
  export const load = (url, context, next) =>
    url in sources ? { format: 'module', source: sources[url], shortCircuit: true } : next(url, context);`);

/** Returns a module that makes its thread load these sources. Import it before any of their files. */
export function injectorOf(sources: MutatedSources): string {
  const call = `register(${JSON.stringify(hooks)}, { data: ${JSON.stringify(sources)} })`;
  return dataUrl(`import { register } from 'node:module'; ${call};`);
}
