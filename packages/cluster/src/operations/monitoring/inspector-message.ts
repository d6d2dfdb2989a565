// The JSON frames of the inspection protocol: a numbered request, and its reply.

import { Buffer } from 'node:buffer';
import type { Inspection } from './inspection.ts';
import { decodeJson, encodeJson } from '../../clustering/remoting/node-rpc.ts';

export interface InspectionRequest {
  readonly ask: number;
  /** The maximum size of the reply, in bytes. */
  readonly maxBytes: number;
}

export interface InspectionReply {
  /** The id of the request that this reply belongs to. */
  readonly answers: number;
  readonly node: Inspection;
}

/**
 * The maximum list lengths to try, in order, until a reply fits its size limit. Lists have their most
 * important items first, so items are dropped from the end.
 */
const listLengthLimits = [Infinity, 100, 50, 20, 10, 5, 2, 0];
/** The maximum length of a string, such as an actor address, in a reply that has to be truncated. */
const stringMaxChars = 200;
const listFieldNames = [
  'members',
  'links',
  'entities',
  'shards',
  'longRuns',
  'groups',
  'protocols',
  'mailboxes',
  'asks',
  'deadLetters',
] as const satisfies readonly (keyof Inspection)[];

export function encodeRequest(request: InspectionRequest): Uint8Array {
  return encodeJson(request);
}

/** Encodes a reply, and truncates its lists and strings if it exceeds `maxBytes`. Returns undefined if it still doesn't fit. */
export function encodeReply({ answers, node }: InspectionReply, maxBytes: number): Uint8Array | undefined {
  for (const listMax of listLengthLimits) {
    const truncate = (_: string, value: unknown): unknown => {
      if (Array.isArray(value)) return value.slice(0, listMax);
      return typeof value === 'string' ? value.slice(0, stringMaxChars) : value;
    };
    const isUntruncated = listMax === Infinity;
    const reply = { answers, node: isUntruncated ? node : { ...node, isShortened: true } };
    const bytes = Buffer.from(JSON.stringify(reply, isUntruncated ? undefined : truncate));
    if (bytes.length <= maxBytes) return bytes;
  }
  return undefined;
}

/** Decodes a frame, and returns undefined if it is malformed. Unknown fields from later releases are preserved. */
export function decodeMessage(bytes: Uint8Array): InspectionRequest | InspectionReply | undefined {
  const message: unknown = decodeJson(bytes);
  return isRequest(message) || isReply(message) ? message : undefined;
}

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null;

function isRequest(value: unknown): value is InspectionRequest {
  return isObject(value) && typeof value['ask'] === 'number' && typeof value['maxBytes'] === 'number';
}

function isReply(value: unknown): value is InspectionReply {
  if (!isObject(value) || typeof value['answers'] !== 'number') return false;
  const { node } = value;
  return (
    isObject(node) && isObject(node['health']) && listFieldNames.every((name) => Array.isArray(node[name]))
  );
}
