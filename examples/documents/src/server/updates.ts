// Checks a client's update before it is stored. Yjs trusts its input, and can't undo an update that fails halfway. A
// stored update that it can't apply or encode again would break the document for good.

import * as decoding from 'lib0/decoding';
import * as Y from 'yjs';

/** Each item, deleted range and JSON value takes a few bytes in an update, but about a hundred times that in memory. */
const valuesMax = 500_000;
const clockMax = 2 ** 32;
/** Quill throws on any other embed, in the page of every editor. */
const embeds = ['image', 'video'];

function check(condition: boolean): asserts condition {
  if (!condition) throw new TypeError('The update is not one that the editor makes.');
}

/** Rejects an update as it is read, before its values fill the memory. */
class CheckingDecoder extends Y.UpdateDecoderV1 {
  #values = 0;

  override readInfo(): number {
    check(++this.#values <= valuesMax);
    const info = super.readInfo();
    // The low bits are the kind of content: deleted, binary, string, embed, format or a gap.
    check([1, 3, 4, 5, 6, 10].includes(info & 31));
    return info;
  }

  override readDsLen(): number {
    const length = super.readDsLen();
    check(++this.#values <= valuesMax && length > 0);
    return length;
  }

  /** Accepts no nested value, because `JSON.stringify` can't encode every depth that `JSON.parse` can decode. */
  override readJSON(): unknown {
    const json = decoding.readVarString(this.restDecoder);
    for (const mark of '[{,')
      for (let at = -1; (at = json.indexOf(mark, at + 1)) >= 0;) check(++this.#values <= valuesMax);
    const value: unknown = JSON.parse(json);
    check(typeof value !== 'object' || Object.values(value ?? {}).every((one) => typeof one !== 'object'));
    return value;
  }
}

function checkItem({ id, origin, rightOrigin, parent, parentSub, content }: Y.Item): void {
  check(!(parent instanceof Y.ID) && parentSub === null);
  for (const neighbor of [origin, rightOrigin])
    if (neighbor) check(neighbor.clock < (neighbor.client === id.client ? id.clock : clockMax));
  if (!(content instanceof Y.ContentEmbed)) return;
  const [[name, source] = [''], ...others] = Object.entries(content.embed);
  check(embeds.includes(name) && typeof source === 'string' && others.length === 0);
}

/** Returns the number of items that the update adds. */
function checkUpdate(update: Uint8Array): number {
  const { structs, ds } = Y.decodeUpdateV2(update, CheckingDecoder);
  let previous: Y.ID | undefined;
  for (const struct of structs) {
    const { client, clock } = struct.id;
    check(struct.length > 0 && clock + struct.length <= clockMax && Number.isSafeInteger(client));
    // Yjs merges updates on the assumption that they are sorted.
    check(!previous || client < previous.client || (client === previous.client && clock === previous.clock));
    previous = Y.createID(client, clock + struct.length);
    if (struct instanceof Y.Item) checkItem(struct);
  }
  for (const ranges of ds.clients.values()) {
    let end = 0;
    for (const { clock, len } of ranges) check(clock >= end && (end = clock + len) <= clockMax);
  }
  return structs.length;
}

/** Returns undefined if the update is malformed or too complex, or has content that Quill doesn't make, like a `Y.Map`. */
export function inspectUpdate(update: Uint8Array): { readonly onlyDeletes: boolean } | undefined {
  try {
    return { onlyDeletes: checkUpdate(update) === 0 };
  } catch {
    return undefined;
  }
}
