// Measures the size of the project in units that formatting, renaming and moving code can't change.
// It measures the checkout in the working directory, and is not a gate:
//
//   pnpm size                one row for each package and entry point, then tests, tools and docs
//   pnpm size --folders      one row for each folder of each package
//   pnpm size --json         the same numbers as JSON, to compare two commits
//   pnpm size PATH...        the total of these files and folders
//
// A token is a name, keyword, literal or operator. Each word inside a string is one token too, so SQL,
// CSS and error messages are not free. Brackets, commas, semicolons, comments, imports and re-exports
// are not tokens. Comments are counted separately, in words, and so are the docs.
import { existsSync, readFileSync, readdirSync, statSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
// TypeScript 7 has no stable API, so this uses the version that builds the API reports.
import ts from 'typescript';

const { SyntaxKind: Kind } = ts;

const layout = new Set([
  Kind.OpenBraceToken,
  Kind.CloseBraceToken,
  Kind.OpenParenToken,
  Kind.CloseParenToken,
  Kind.OpenBracketToken,
  Kind.CloseBracketToken,
  Kind.CommaToken,
  Kind.SemicolonToken,
  Kind.EndOfFileToken,
  Kind.SyntaxList,
]);
const ignoredFolders = new Set(['node_modules', 'dist', 'coverage']);
const isCode = (path) => /\.[cm]?[jt]sx?$/.test(path) && !/\.d\.[cm]?ts$/.test(path);
const isTest = (path) => /\.test(-d)?\.|\.spec\.|[\\/](tests?|__tests__)[\\/]/.test(path);
const countWords = (text) => text.match(/[\p{L}\p{N}][^\s]*/gu)?.length ?? 0;
const parse = (path) => ts.createSourceFile(path, readFileSync(path, 'utf8'), ts.ScriptTarget.Latest, true);

function filesIn(path) {
  if (!existsSync(path)) return [];
  if (!statSync(path).isDirectory()) return [path];
  return readdirSync(path)
    .filter((name) => !ignoredFolders.has(name) && !name.startsWith('.'))
    .flatMap((name) => filesIn(join(path, name)));
}

function isWiring(node) {
  return ts.isImportDeclaration(node) || ts.isExportDeclaration(node) || node.kind === Kind.ExportKeyword;
}

/** The formatter puts `|` or `&` before the first member of a type that spans several lines. */
function isLeadingOperator(node) {
  const { parent } = node;
  return (ts.isUnionTypeNode(parent) || ts.isIntersectionTypeNode(parent)) && node.pos < parent.types.pos;
}

function weightOf(node) {
  if (layout.has(node.kind) || isLeadingOperator(node)) return 0;
  const isText = ts.isStringLiteral(node) || ts.isTemplateLiteralToken(node) || ts.isJsxText(node);
  return isText ? Math.max(1, countWords(node.text)) : 1;
}

function measureFile(path) {
  const source = parse(path);
  const size = { files: 1, lines: source.text.split('\n').length - 1, tokens: 0, commentWords: 0 };
  const visit = (node, isCounted) => {
    if (ts.isJSDoc(node)) return;
    const children = node.getChildren(source).filter((child) => !ts.isJSDoc(child));
    for (const child of children) visit(child, isCounted && !isWiring(child));
    if (children.length > 0) return;
    if (isCounted) size.tokens += weightOf(node);
    if (node.kind !== Kind.SyntaxList)
      size.commentWords += countWords(source.text.slice(node.pos, node.getStart(source)));
  };
  visit(source, true);
  return size;
}

function measure(paths) {
  const total = { files: 0, lines: 0, tokens: 0, commentWords: 0 };
  for (const path of paths.filter(isCode))
    for (const [name, count] of Object.entries(measureFile(path))) total[name] += count;
  return total;
}

function declaredNames(statement) {
  if (!statement.modifiers?.some((modifier) => modifier.kind === Kind.ExportKeyword)) return [];
  const declarations = ts.isVariableStatement(statement)
    ? statement.declarationList.declarations
    : [statement];
  return declarations.map((declaration) => declaration.name?.text ?? 'default');
}

/** Returns the names that a module exports. A re-export with its own `@deprecated` tag can be left out. */
function exportedNames(path, withDeprecated = true) {
  return parse(path).statements.flatMap((statement) => {
    if (!ts.isExportDeclaration(statement)) return declaredNames(statement);
    const { exportClause, moduleSpecifier } = statement;
    if (exportClause)
      return (exportClause.elements ?? [exportClause])
        .filter((element) => withDeprecated || !element.getFullText().includes('@deprecated'))
        .map(({ name }) => name.text);
    if (moduleSpecifier.text.startsWith('.'))
      return exportedNames(join(dirname(path), moduleSpecifier.text), withDeprecated);
    const [, name, ...rest] = moduleSpecifier.text.split('/');
    return exportedNames(entryPoints(join('packages', name))[['.', ...rest].join('/')], withDeprecated);
  });
}

function entryPoints(folder) {
  const { exports = {} } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  const entries = Object.entries(exports).filter(([, target]) => target['@actor/source']);
  return Object.fromEntries(entries.map(([name, target]) => [name, join(folder, target['@actor/source'])]));
}

const sourceOf = (folder) => filesIn(join(folder, 'src')).filter((path) => !isTest(path));

function packageRow(folder) {
  const names = Object.values(entryPoints(folder)).flatMap((path) => exportedNames(path));
  return { ...measure(sourceOf(folder)), exports: new Set(names).size };
}

function entryRows(folder) {
  return Object.entries(entryPoints(folder)).map(([entry, path]) => [
    relative('packages', folder) + entry.slice(1),
    { exports: new Set(exportedNames(path)).size, notDeprecated: new Set(exportedNames(path, false)).size },
  ]);
}

function folderRows(folder) {
  const groups = new Map();
  for (const path of sourceOf(folder)) {
    const [first, ...rest] = relative(join(folder, 'src'), path).split(sep);
    const name = `${relative('packages', folder)}/${rest.length > 0 ? first : '.'}`;
    groups.set(name, [...(groups.get(name) ?? []), path]);
  }
  return [...groups].map(([name, paths]) => [name, measure(paths)]);
}

function sum(rows) {
  const total = {};
  for (const row of rows)
    for (const [name, count] of Object.entries(row)) total[name] = (total[name] ?? 0) + count;
  return total;
}

/** Counts the words of Markdown files, examples included, without the targets of links. */
function docsRow(paths) {
  const pages = paths.filter((path) => path.endsWith('.md') && existsSync(path));
  const texts = pages.map((path) => readFileSync(path, 'utf8').replace(/\]\([^)]*\)/g, ']'));
  return { files: pages.length, words: countWords(texts.join('\n')) };
}

function report(byFolder) {
  const folders = readdirSync('packages')
    .map((name) => join('packages', name))
    .filter((folder) => existsSync(join(folder, 'package.json')));
  const source = Object.fromEntries(
    byFolder
      ? folders.flatMap(folderRows)
      : folders.map((folder) => [relative('packages', folder), packageRow(folder)]),
  );
  source.total = sum(Object.values(source));
  if (byFolder) return { source };
  const other = {
    'tests of packages': measure(folders.flatMap((folder) => filesIn(join(folder, 'test')))),
    tools: measure(filesIn('tools').filter((path) => !path.includes(join('released', 'releases')))),
  };
  const docs = {
    ...Object.fromEntries(
      ['start', 'guides', 'operations', 'reference', 'internals'].map((name) => [
        name,
        docsRow(filesIn(`docs/${name}`)),
      ]),
    ),
    READMEs: docsRow(['.', 'docs', ...folders].map((folder) => join(folder, 'README.md'))),
    upgrading: docsRow(['UPGRADING.md']),
  };
  docs.total = sum(Object.values(docs));
  return { source, 'entry point': Object.fromEntries(folders.flatMap(entryRows)), other, docs };
}

function print(title, rows) {
  const columns = Object.keys(Object.values(rows)[0]);
  const line = (name, cells) =>
    console.log(name.padEnd(26) + cells.map((cell) => cell.padStart(14)).join(''));
  line(title, columns);
  for (const [name, row] of Object.entries(rows))
    line(
      name,
      columns.map((column) => row[column].toLocaleString('en-US')),
    );
  console.log();
}

const args = process.argv.slice(2);
const paths = args.filter((arg) => arg !== '--folders' && arg !== '--json');
const missing = paths.find((path) => !existsSync(path));
if (missing !== undefined) {
  console.error(`${missing} does not exist.\nUsage: pnpm size [--folders] [--json] [PATH…]`);
  process.exit(2);
}
const tables =
  paths.length > 0
    ? { selection: { total: measure(paths.flatMap(filesIn)) } }
    : report(args.includes('--folders'));
if (args.includes('--json')) console.log(JSON.stringify(tables, null, 2));
else for (const [title, rows] of Object.entries(tables)) print(title, rows);
