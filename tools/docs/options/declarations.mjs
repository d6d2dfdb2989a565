// Looks up types and constants in the packages' source. It reads only the syntax, and only of the files that it needs,
// because type-checking the packages would take minutes.
// @ts-check
import { readFileSync, readdirSync } from 'node:fs';
import { posix } from 'node:path';
// TypeScript 7 has no stable API, so this uses the version that builds the API reports.
import ts from 'typescript';

/**
 * The value of a constant: a primitive, or the syntax of anything else.
 * @typedef {string | number | boolean | ts.Node} Value
 */

export const root = new URL('../../../', import.meta.url);

/** The text of every source file of the packages, by its path from the repository root. */
export function readSources() {
  const paths = readdirSync(new URL('packages', root)).flatMap((name) =>
    readdirSync(new URL(`packages/${name}/src`, root), { recursive: true, encoding: 'utf8' })
      .filter((path) => path.endsWith('.ts'))
      .map((path) => `packages/${name}/src/${path.replaceAll('\\', '/')}`),
  );
  return new Map(paths.sort().map((path) => [path, readFileSync(new URL(path, root), 'utf8')]));
}

/**
 * Yields the node and everything inside it.
 * @param {ts.Node} node
 * @returns {Iterable<ts.Node>}
 */
export function* descendants(node) {
  const pending = [node];
  for (const next of pending) {
    yield next;
    next.forEachChild((child) => void pending.push(child));
  }
}

/** @param {ts.Node} node */
const isReference = (node) => ts.isTypeReferenceNode(node) || ts.isExpressionWithTypeArguments(node);

/** @param {ts.TypeReferenceNode | ts.ExpressionWithTypeArguments} type */
const nameOf = (type) => (ts.isTypeReferenceNode(type) ? type.typeName : type.expression).getText();

export class Declarations {
  #sources;
  /** @type {Map<string, ts.SourceFile>} */
  #parsed = new Map();

  /** @param {ReadonlyMap<string, string>} sources */
  constructor(sources) {
    this.#sources = sources;
  }

  /**
   * Returns the files below the folder whose text matches the pattern.
   * @param {string} folder
   * @param {RegExp} pattern
   */
  filesWith(folder, pattern) {
    return [...this.#sources]
      .filter(([path, text]) => path.startsWith(folder) && pattern.test(text))
      .map(([path]) => this.file(path));
  }

  /** @param {string} path */
  file(path) {
    const text = this.#sources.get(path);
    if (text === undefined) throw new Error(`There is no source file ${path}.`);
    const file = this.#parsed.get(path) ?? ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true);
    this.#parsed.set(path, file);
    return file;
  }

  /**
   * Returns the top-level declaration that a name in the file refers to, or undefined for a global.
   * @param {ts.SourceFile} file
   * @param {string} name
   * @returns {ts.Node | undefined}
   */
  find(file, name) {
    for (const statement of file.statements) {
      if (ts.isInterfaceDeclaration(statement) || ts.isTypeAliasDeclaration(statement)) {
        if (statement.name.text === name) return statement;
      } else if (ts.isVariableStatement(statement)) {
        for (const declaration of statement.declarationList.declarations) {
          const names = ts.isObjectBindingPattern(declaration.name)
            ? declaration.name.elements
            : [declaration];
          const found = names.find((one) => one.name.getText() === name);
          if (found) return found;
        }
      } else if (ts.isImportDeclaration(statement)) {
        const bindings = statement.importClause?.namedBindings;
        const imported =
          bindings && ts.isNamedImports(bindings) && bindings.elements.find((one) => one.name.text === name);
        if (!imported) continue;
        const from = statement.moduleSpecifier.getText().slice(1, -1);
        return this.#findExport(file, from, (imported.propertyName ?? imported.name).text);
      }
    }
    return undefined;
  }

  /**
   * @param {ts.SourceFile} importer
   * @param {string} from
   * @param {string} name
   */
  #findExport(importer, from, name) {
    if (from.startsWith('.')) return this.find(this.file(posix.join(importer.fileName, '..', from)), name);
    const declares = new RegExp(`^export (interface|type|const) ${name}\\b`, 'm');
    const [file, other] = this.filesWith(`packages/${from.split('/')[1]}/`, declares);
    if (other) throw new Error(`${name} is declared in both ${file?.fileName} and ${other.fileName}.`);
    return file && this.find(file, name);
  }

  /**
   * Returns the properties of a type, its own before those that it inherits. A union has the properties of
   * all its members.
   * @param {ts.Node | undefined} type
   * @returns {(ts.PropertySignature | ts.MethodSignature)[]}
   */
  properties(type) {
    if (type === undefined) return [];
    if (ts.isPropertySignature(type) || ts.isMethodSignature(type)) return [type];
    const properties = this.#partsOf(type).flatMap((part) => this.properties(part));
    if (!isReference(type) || !['Pick', 'Omit'].includes(nameOf(type))) return properties;
    const keys = type.typeArguments?.[1]?.getText() ?? '';
    return properties.filter(
      ({ name }) => keys.includes(`'${name.getText()}'`) === (nameOf(type) === 'Pick'),
    );
  }

  /**
   * @param {ts.Node} type
   * @returns {readonly (ts.Node | undefined)[]}
   */
  #partsOf(type) {
    if (ts.isTypeLiteralNode(type)) return type.members;
    if (ts.isInterfaceDeclaration(type))
      return [...type.members, ...(type.heritageClauses ?? []).flatMap(({ types }) => types)];
    if (ts.isUnionTypeNode(type) || ts.isIntersectionTypeNode(type)) return type.types;
    if (ts.isConditionalTypeNode(type)) return [type.falseType, type.trueType];
    if (ts.isTypeAliasDeclaration(type) || ts.isParenthesizedTypeNode(type)) return [type.type];
    if (ts.isIndexedAccessTypeNode(type))
      return this.properties(type.objectType)
        .filter(({ name }) => `'${name.getText()}'` === type.indexType.getText())
        .map((property) => property.type);
    if (!isReference(type)) return [];
    const name = nameOf(type);
    const isUtility = /^(Pick|Omit|Partial|Readonly|NonNullable|Overrides)$/.test(name);
    return [isUtility ? type.typeArguments?.[0] : this.find(type.getSourceFile(), name)];
  }

  /**
   * Evaluates literals, arithmetic and references to constants. Returns any other expression unchanged.
   * @param {ts.Node} node
   * @returns {Value}
   */
  evaluate(node) {
    if (ts.isStringLiteralLike(node)) return node.text;
    if (ts.isNumericLiteral(node)) return Number(node.text);
    if (node.kind === ts.SyntaxKind.TrueKeyword) return true;
    if (node.kind === ts.SyntaxKind.FalseKeyword) return false;
    if (ts.isAsExpression(node) || ts.isSatisfiesExpression(node) || ts.isParenthesizedExpression(node))
      return this.evaluate(node.expression);
    if (ts.isBinaryExpression(node)) {
      const [left, right] = [this.evaluate(node.left), this.evaluate(node.right)];
      if (typeof left !== 'number' || typeof right !== 'number') return node;
      const results = {
        '+': left + right,
        '-': left - right,
        '*': left * right,
        '/': left / right,
        '**': left ** right,
      };
      return new Map(Object.entries(results)).get(node.operatorToken.getText()) ?? node;
    }
    if (ts.isPropertyAccessExpression(node)) return this.#field(node.expression, node.name.text) ?? node;
    if (!ts.isIdentifier(node)) return node;
    if (node.text === 'Infinity') return Infinity;
    const found = this.find(node.getSourceFile(), node.text);
    if (found && ts.isVariableDeclaration(found) && found.initializer)
      return this.evaluate(found.initializer);
    const destructured = found && ts.isBindingElement(found) && found.parent.parent.initializer;
    return (destructured ? this.#field(destructured, node.text) : undefined) ?? node;
  }

  /**
   * @param {ts.Node} object
   * @param {string} name
   * @returns {Value | undefined}
   */
  #field(object, name) {
    const field = this.fields(object).get(name);
    return field && this.evaluate(field);
  }

  /**
   * Returns the expression of each field of a constant object. An `OptionTable` has the one field `rows`.
   * @param {ts.Node} expression
   * @returns {Map<string, ts.Node>}
   */
  fields(expression) {
    const object = this.evaluate(expression);
    /** @type {Map<string, ts.Node>} */
    const fields = new Map();
    if (typeof object !== 'object') return fields;
    if (isOptionTable(object) && object.arguments?.[0]) return fields.set('rows', object.arguments[0]);
    for (const property of ts.isObjectLiteralExpression(object) ? object.properties : []) {
      if (ts.isSpreadAssignment(property))
        for (const [name, value] of this.fields(property.expression)) fields.set(name, value);
      else
        fields.set(
          property.name.getText(),
          ts.isPropertyAssignment(property) ? property.initializer : property.name,
        );
    }
    return fields;
  }
}

/**
 * @param {ts.Node} node
 * @returns {node is ts.NewExpression}
 */
export const isOptionTable = (node) =>
  ts.isNewExpression(node) && node.expression.getText() === 'OptionTable';
