// Compares the fields of a value with those that a schema declares for its output. Unlike a validation, this doesn't
// depend on the schema's refinements, which may read the time, or on whether the schema accepts its own output.

import { isRecord } from '../record.ts';
import { jsonSchemaOf } from './json-schema.ts';
import type { StandardSchema } from './standard-schema.ts';

/** The part of JSON Schema that declares fields. */
interface Shape {
  readonly $ref?: string;
  readonly $defs?: Readonly<Record<string, Shape>>;
  readonly type?: unknown;
  readonly anyOf?: readonly Shape[];
  readonly oneOf?: readonly Shape[];
  readonly allOf?: readonly Shape[];
  readonly prefixItems?: readonly Shape[];
  readonly items?: Shape | false;
  readonly properties?: Readonly<Record<string, Shape>>;
  readonly additionalProperties?: Shape | false;
}

/**
 * Returns a function that tests whether the schema declares every field of a value, at any depth. Returns undefined if
 * the schema's library doesn't describe its output.
 * @experimental
 */
export function declaredFieldsCheck(schema: StandardSchema): ((value: unknown) => boolean) | undefined {
  const root: Shape = jsonSchemaOf(schema, 'output', () => undefined);
  function declares(shape: Shape | false | undefined, value: unknown): boolean {
    if (shape === undefined || shape === false) return false;
    if (!Array.isArray(value) && !isRecord(value)) return true;
    const { $ref, anyOf, oneOf, allOf, type, prefixItems, items, properties } = shape;
    if ($ref !== undefined) return declares($ref === '#' ? root : root.$defs?.[$ref.slice(8)], value);
    const options = anyOf ?? oneOf ?? allOf;
    if (options !== undefined) return options.some((option) => declares(option, value));
    if (type === undefined) return true;
    if (Array.isArray(value)) return value.every((item, at) => declares(prefixItems?.[at] ?? items, item));
    return Object.entries(value).every(([key, part]) =>
      declares(Object.hasOwn(properties ?? {}, key) ? properties?.[key] : shape.additionalProperties, part),
    );
  }
  const isDescribed = Object.keys(root).some((keyword) => /^(type|\$ref|(any|one|all)Of)$/.test(keyword));
  return isDescribed ? (value) => declares(root, value) : undefined;
}
