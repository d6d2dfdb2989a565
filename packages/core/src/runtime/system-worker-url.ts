// Finds the entry point of worker threads, relative to this file. The published bundle keeps this module as a
// separate file at the same path, so it must import nothing else from the package.

import { pathToFileURL } from 'node:url';

/**
 * Returns this module's URL, or undefined in a CommonJS bundle. It reads a stack frame, because `import.meta`
 * is a syntax error for tools that convert the package to CommonJS.
 */
export function ownUrl(): string | undefined {
  // oxlint-disable-next-line typescript/unbound-method -- it is only put back
  const { prepareStackTrace, stackTraceLimit } = Error;
  let file: string;
  try {
    Error.stackTraceLimit = 1;
    Error.prepareStackTrace = (_, [frame]) => frame?.getFileName() ?? '';
    file = String(new Error('location').stack);
  } finally {
    Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  }
  if (file.startsWith('file:')) return file;
  return /system-worker-url\.(ts|c?js)$/.test(file) ? pathToFileURL(file).href : undefined;
}

export const workerEntryBeside = (moduleUrl: string): URL =>
  new URL(`../threads/system-entry.${moduleUrl.endsWith('.ts') ? 'ts' : 'js'}`, moduleUrl);
