// Checks the deprecation hints that an editor shows for names exported from both
// `@actor/core/plugin` and `@actor/core`.
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { expect, test } from 'vitest';

/**
 * The folder of the virtual source files. It is inside the package, so they can import the package by name.
 */
const folder = fileURLToPath(new URL('../../../packages/core/test/', import.meta.url));
const texts = new Map<string, string>();
const editor = ts.createLanguageService({
  ...ts.sys,
  useCaseSensitiveFileNames: () => true,
  getCompilationSettings: () => ({ module: ts.ModuleKind.NodeNext, customConditions: ['@actor/source'] }),
  getDefaultLibFileName: ts.getDefaultLibFilePath,
  getScriptFileNames: () => [...texts.keys()],
  getScriptVersion: () => '1',
  getScriptSnapshot: (path) => ts.ScriptSnapshot.fromString(texts.get(path) ?? ts.sys.readFile(path) ?? ''),
});

function openFile(text: string): string {
  const path = `${folder}program-${texts.size}.ts`;
  texts.set(path, text);
  return path;
}

function exportedNames(entryPoint: string): readonly string[] {
  const offered = editor.getCompletionsAtPosition(
    openFile(`import { } from '${entryPoint}';`),
    'import {'.length,
    {},
  );
  return (offered?.entries ?? []).filter(({ kind }) => kind !== 'keyword').map(({ name }) => name);
}

function deprecatedNames(entryPoint: string): readonly string[] {
  const path = openFile(`import { ${exportedNames(entryPoint).join(', ')} } from '${entryPoint}';`);
  return editor
    .getSuggestionDiagnostics(path)
    .filter(({ reportsDeprecated }) => reportsDeprecated)
    .map(({ file, start, length }) => file.text.slice(start, start + length));
}

test('a name exported from both entry points is deprecated in @actor/core', () => {
  const moved = exportedNames('@actor/core/plugin');
  const atBoth = exportedNames('@actor/core').filter((name) => moved.includes(name));
  expect(atBoth).toEqual(expect.arrayContaining(['Transport', 'LogGate', 'pluginHost']));
  expect(deprecatedNames('@actor/core')).toEqual(expect.arrayContaining(atBoth));
});

test('a moved name is not deprecated in @actor/core/plugin', () => {
  const deprecated = deprecatedNames('@actor/core/plugin');
  for (const name of ['Transport', 'LogGate', 'pluginHost']) expect(deprecated).not.toContain(name);
});

test('a name of @actor/core/internal is deprecated in every other entry point that exports it', () => {
  const internal = exportedNames('@actor/core/internal');
  for (const entryPoint of ['@actor/core', '@actor/core/plugin']) {
    const shared = exportedNames(entryPoint).filter((name) => internal.includes(name));
    expect(shared).toContain('Recipient');
    expect(deprecatedNames(entryPoint)).toEqual(expect.arrayContaining(shared));
  }
});
