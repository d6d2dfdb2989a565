// Reads each option from the source: its rules from its `OptionTable`, and its meaning from the doc comment in the
// table's options type.
// @ts-check
import ts from 'typescript';
import { descendants, isOptionTable } from './declarations.mjs';

/** @import { Declarations, Value } from './declarations.mjs' */

/**
 * @typedef {object} Option
 * @property {string} name
 * @property {string} where - The file and line of the doc comment, or of the table if the type lacks the option.
 * @property {string} type
 * @property {string} meaning - The doc comment without its tags.
 * @property {ReadonlyMap<string, string>} tags
 * @property {boolean} isRequired
 * @property {Value | undefined} value - The default in the code.
 * @property {{ how: string, reason?: string } | undefined} change
 */

/**
 * Returns the options of every `OptionTable`, by the table's file and name, as in `core/feed.ts feedOptions`.
 * @param {Declarations} declarations
 * @returns {Map<string, Option[]>}
 */
export function readTables(declarations) {
  const tables = declarations
    .filesWith('packages/', /new OptionTable\b/)
    .flatMap((file) => [...descendants(file)].filter(isOptionTable));
  return new Map(
    tables.map((table) => {
      const variable = ts.findAncestor(table, ts.isVariableDeclaration);
      const declared = variable?.type ?? ts.findAncestor(table, ts.isArrowFunction)?.type;
      const typeArguments =
        table.typeArguments ?? (declared && ts.isTypeReferenceNode(declared) ? declared.typeArguments : []);
      const properties = declarations.properties(typeArguments?.[0]);
      const options = [...declarations.fields(table.arguments?.[0] ?? table)].map(([name, expression]) => {
        const row = declarations.fields(expression);
        const [value, change] = [row.get('default'), row.get('change')];
        return {
          ...describe(name, properties, table),
          isRequired: row.has('required'),
          value: value && declarations.evaluate(value),
          change: change && readChange(declarations, change),
        };
      });
      const file = table.getSourceFile().fileName.replace(/^packages\/(.+?)\/src/, '$1');
      return [`${file} ${variable?.name.getText()}`, options];
    }),
  );
}

/**
 * Returns the options of a type that has no `OptionTable`. Their defaults are those with which the type's file
 * destructures them.
 * @param {Declarations} declarations
 * @param {string} key - the type's file and name, as in `client/options.ts ClientOptions`
 * @returns {Option[]}
 */
export function readType(declarations, key) {
  const [path = '', typeName = ''] = key.split(' ');
  const file = declarations.file(`packages/${path.replace('/', '/src/')}`);
  const properties = declarations.properties(declarations.find(file, typeName));
  const bindings = [...descendants(file)].filter(ts.isBindingElement);
  return properties.map((property) => {
    const name = property.name.getText();
    const value = bindings.find((one) => one.name.getText() === name && one.initializer)?.initializer;
    return {
      ...describe(name, properties, file),
      isRequired: property.questionToken === undefined,
      value: value && declarations.evaluate(value),
      change: undefined,
    };
  });
}

/**
 * @param {Declarations} declarations
 * @param {ts.Node} change
 */
function readChange(declarations, change) {
  const how = declarations.evaluate(change);
  if (typeof how === 'string') return { how };
  for (const [name, expression] of declarations.fields(change)) {
    const reason = declarations.evaluate(expression);
    if (typeof reason === 'string') return { how: name, reason };
  }
  throw new Error(`${locate(change)}: write "change" as a literal or a constant.`);
}

/**
 * @param {string} name
 * @param {readonly (ts.PropertySignature | ts.MethodSignature)[]} properties
 * @param {ts.Node} table
 */
function describe(name, properties, table) {
  // The members of a union may each declare the option, and usually one of them documents it.
  const declared = properties.filter((property) => property.name.getText() === name);
  const property = declared.find(commentOf) ?? declared[0];
  const [meaning = '', ...tags] = (property ? commentOf(property) : '').split(
    /(?:^|\s)@(?=[a-z]\w+(?:\s|$))/,
  );
  const types = declared
    .filter(ts.isPropertySignature)
    .map(({ type }) => type?.getText().replace(/ \| undefined$/, ''))
    .filter((type) => type !== 'undefined' && type !== 'unknown');
  return {
    name,
    where: locate(property ?? table),
    type: [...new Set(types)].join(' | ').replace(/^\((.*=>.*)\)$/, '$1'),
    meaning: meaning.trim(),
    tags: new Map(
      tags.map((tag) => [tag.replace(/\s[^]*/, ''), tag.replace(/^\w+/, '').replace(/\s+/g, ' ').trim()]),
    ),
  };
}

/**
 * Returns the text of a node's doc comment, or an empty string.
 * @param {ts.Node} node
 */
function commentOf(node) {
  const leading = node.getSourceFile().text.slice(node.pos, node.getStart());
  return (/\/\*\*([^]*?)\*\//.exec(leading)?.[1] ?? '').replace(/^ *\* ?/gm, '').trim();
}

/** @param {ts.Node} node */
function locate(node) {
  const file = node.getSourceFile();
  return `${file.fileName}:${file.getLineAndCharacterOfPosition(node.getStart()).line + 1}`;
}
