// Collects the named schemas of an OpenAPI document. Schemas that implement Standard JSON Schema are
// converted, and all others are described as "any value".

import type { StandardSchema } from '@actor/core';
import { jsonSchemaOf } from '@actor/core/internal';

export type Json = Readonly<Record<string, unknown>>;
type SchemaDirection = 'input' | 'output';

const refPrefix = '#/components/schemas/';
export const schemaRef = (name: string): Json => ({ $ref: refPrefix + name });

/** The JSON Schemas that describe how a date and a bigint are encoded in an HTTP response. */
const plainJsonSchemas: Readonly<Record<string, Json | undefined>> = {
  date: { type: 'string', format: 'date-time' },
  bigint: { type: 'string', pattern: '^-?[0-9]+$' },
};

export class SchemaRegistry {
  readonly #jsonByName = new Map<string, string>();

  get schemasByName(): Json {
    return Object.fromEntries([...this.#jsonByName].map(([name, text]) => [name, JSON.parse(text)]));
  }

  /** Adds a JSON Schema that the gateway itself defines, and returns a reference to it. */
  define(name: string, schema: Json): Json {
    this.#jsonByName.set(name, JSON.stringify(schema));
    return schemaRef(name);
  }

  /**
   * Returns the `description` of a schema, such as the text that Zod's `describe` sets.
   * @param reference - A `$ref` object that `add` returned.
   */
  descriptionOf(reference: Json | undefined): string | undefined {
    const name = String(reference?.['$ref']).slice(refPrefix.length);
    const { description } = JSON.parse(this.#jsonByName.get(name) ?? '{}') as Json;
    return typeof description === 'string' ? description : undefined;
  }

  /**
   * Adds a schema and its nested definitions (`$defs`) to the document, and returns a `$ref` to the schema. A
   * definition is shared with earlier schemas if its name and content are the same.
   */
  add(schema: StandardSchema, side: SchemaDirection, name: string): Json {
    const described = jsonSchemaOf(schema, side, (type) =>
      side === 'output' ? plainJsonSchemas[type] : undefined,
    );
    const isFree = ([at, text]: readonly [string, string]): boolean =>
      (this.#jsonByName.get(at) ?? text) === text;
    const shared = ['', `${side}.`].map((prefix) => splitIntoComponentSchemas(described, name, prefix));
    const entries =
      shared.find((all) => all.every(isFree)) ?? splitIntoComponentSchemas(described, name, `${name}.`);
    for (const [at, text] of entries) this.#jsonByName.set(at, text);
    return schemaRef(name);
  }
}

/**
 * Returns the root schema and its definitions as pairs of component name and JSON, with all `$ref`s rewritten
 * to those names.
 */
function splitIntoComponentSchemas(
  { $schema: _, $defs = {}, ...root }: Json,
  name: string,
  prefix: string,
): [string, string][] {
  // Schema libraries give anonymous definitions numeric names, which are only unique within one schema.
  const componentName = (of: string): string =>
    (/^(__schema)?\d+$/.test(of) ? `${name}.` : prefix) + of.replace(/[^\w.-]/g, '_');
  const rewriteRef = (key: string, value: unknown): unknown => {
    if (key !== '$ref' || typeof value !== 'string' || !value.startsWith('#')) return value;
    const [, of, rest = ''] = /^#(?:\/\$defs\/([^/]*))?(.*)$/s.exec(value) ?? [];
    return refPrefix + (of === undefined ? name : componentName(of.replace(/~[01]/g, '_'))) + rest;
  };
  const definitions = Object.entries($defs as Json).map(([of, part]) => [componentName(of), part] as const);
  return [[name, root] as const, ...definitions].map(([at, part]) => [at, JSON.stringify(part, rewriteRef)]);
}
