// Sends the requests of one pass over a file, which either checks or writes its records.

import type { EntityKey, ImportLine, ImportRequest, ImportResult } from '@actor/cluster';
import { type FileRecord, lineError } from '@actor/core/internal';
import type { RoutedRecord } from './entity-parts.ts';
import { ImportTotals } from './import-summary.ts';
import { ReplyKeys } from './reply-keys.ts';

export interface ImportPassOptions {
  /** Reads the selected records from the start of the file. */
  readonly records: () => AsyncIterable<RoutedRecord>;
  readonly total: number;
  readonly hasMessages: boolean;
  /** The parts of the selected entity that the file lacks. The store keeps them. */
  readonly absentParts: readonly EntityKey[];
  /** Returns true if the selection covers a part that a replaced entity no longer has. */
  readonly mayRemove: (part: EntityKey) => boolean;
  readonly sendBatch: (request: ImportRequest) => Promise<ImportResult>;
  readonly onProgress: (pass: 'check' | 'write', records: number, total: number) => void;
  /** @defaultValue 2,000 */
  readonly batchLinesMax?: number | undefined;
}

const batchMaxChars = 400_000;

/** An entity is removed by replacing it with an empty record. */
const removalOf = ({ type, id }: EntityKey): Partial<ImportRequest> => ({
  isRemoval: true,
  lines: [{ number: 1, position: 1, text: JSON.stringify({ record: 'entity', type, id }) }],
});

export class ImportPass {
  readonly #options: ImportPassOptions;
  readonly #request: Omit<ImportRequest, 'lines'>;
  readonly #totals = new ImportTotals();
  readonly #replyKeys = new ReplyKeys();

  constructor(options: ImportPassOptions, request: Omit<ImportRequest, 'lines'>) {
    this.#options = options;
    this.#request = request;
  }

  async run(): Promise<ImportTotals> {
    const { records, hasMessages } = this.#options;
    const { entity, replace, replacesMessages, isCheck } = this.#request;
    if (replace && replacesMessages !== true) await this.#sweep({ isCheck: true });
    for (const part of replace ? this.#options.absentParts : [])
      await this.#send({ ...removalOf(part), entity: part, isCheck: true, replacesMessages: false });
    if (entity === undefined) await this.#send({ phase: 'begin' });
    if (replacesMessages === true && isCheck && hasMessages)
      for await (const absentReceivers of findAbsentReceivers(records))
        await this.#send({ phase: 'begin', absentReceivers });
    if (entity !== undefined && !isCheck)
      for await (const batch of this.#batchesOf(this.#replyKeys.collect(records())))
        if (batch.lines.length > 0) await this.#sendUncounted({ ...this.#request, ...batch });
    if (replacesMessages === true && !isCheck) {
      await this.#sendRecords(({ record }) => record !== 'message');
      await this.#sweep({});
      if (hasMessages) await this.#sendRecords(({ record }) => record === 'message');
    } else await this.#sendRecords(() => true);
    if (entity === undefined && !isCheck) await this.#send({ phase: 'end' });
    return this.#totals;
  }

  async #sweep(fields: Partial<ImportRequest>): Promise<void> {
    let cursor: string | undefined;
    do ({ cursor } = await this.#send({ ...fields, phase: 'sweep', cursor }));
    while (cursor !== undefined);
  }

  async #sendRecords(includes: (record: FileRecord) => boolean): Promise<void> {
    const { records, total, onProgress } = this.#options;
    for await (const batch of this.#batchesOf(records(), includes)) {
      await this.#sendLines(batch);
      onProgress(this.#request.isCheck ? 'check' : 'write', this.#totals.sent, total);
    }
  }

  async *#batchesOf(
    records: AsyncIterable<RoutedRecord>,
    includes: (record: FileRecord) => boolean = () => true,
  ): AsyncIterable<Pick<ImportRequest, 'entity' | 'lines'>> {
    const { batchLinesMax = 2_000 } = this.#options;
    let { entity } = this.#request;
    let lines: ImportLine[] = [];
    let chars = 0;
    for await (const record of records) {
      if (!includes(record)) continue;
      const { number, position } = record;
      const text = this.#replyKeys.textOf(record);
      const isFull = lines.length === batchLinesMax || chars + text.length > batchMaxChars;
      // Each part may belong to another node, so it has its own batches.
      if (lines.length > 0 && (isFull || record.entity !== entity)) {
        yield { entity, lines };
        [chars, lines] = [0, []];
      }
      ({ entity } = record);
      lines.push({ number, position, text });
      chars += text.length;
    }
    yield { entity, lines };
  }

  async #sendLines(fields: Partial<ImportRequest>): Promise<void> {
    const { obsoleteParts = [] } = await this.#send({
      ...fields,
      phase: fields.entity ? undefined : 'write',
    });
    for (const part of obsoleteParts.filter(this.#options.mayRemove))
      await this.#sendLines({ ...removalOf(part), entity: fields.entity && part });
  }

  async #send(fields: Partial<ImportRequest>): Promise<ImportResult> {
    const request = { ...this.#request, lines: [], ...fields };
    const result = await this.#sendUncounted(request);
    this.#totals.add(request, result);
    return result;
  }

  async #sendUncounted(request: ImportRequest): Promise<ImportResult> {
    const result = await this.#options.sendBatch(request);
    if (result.problem !== undefined) throw lineError(result.problem.line, result.problem.cause);
    return result;
  }
}

const receiversPerRoundMax = 100_000;
const receiversPerListMax = 1_000;

/**
 * Finds the receivers of a file's messages that have no `entity` record in it, with bounded memory.
 *
 * Yields lists of `type/id`. Each round reads the file twice.
 */
async function* findAbsentReceivers(
  records: () => AsyncIterable<FileRecord>,
): AsyncIterable<readonly string[]> {
  for (let [after, isLastRound] = [0, false]; !isLastRound;) {
    const receivers = new Set<string>();
    for await (const { receiver, number } of records()) {
      if (receiver === undefined || number <= after) continue;
      after = number;
      if (receivers.add(receiver).size === receiversPerRoundMax) break;
    }
    isLastRound = receivers.size < receiversPerRoundMax;
    for await (const { record, type, id } of records())
      if (record === 'entity') receivers.delete(`${type}/${id}`);
    for (const left = [...receivers]; left.length > 0;) yield left.splice(0, receiversPerListMax);
  }
}
