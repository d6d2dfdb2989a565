// Replaces each `attachment:KEY` URL in a prompt with the file that the application loads for that key. This happens
// inside the model's step, so the bytes reach neither the transcript nor the run's history.
//
// Only the files of the latest question can fail an answer. An earlier one would otherwise fail every later answer too.

import type { Logger } from '@actor/core';
import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import { FinalError } from '@actor/workflow';
import { type LanguageModel, wrapLanguageModel } from 'ai';
import { type CallOptions, resolveModel } from './durable-model.ts';
import { redacted, SafeError } from './redaction.ts';

/** The options of `turn.model` for files in the application's own storage. */
export interface AttachmentOptions {
  /**
   * Loads the file of a part whose `url` is `attachment:KEY`, before each attempt of a model call. A page can name any
   * key, so check that the file belongs to `turn.run.startedBy`. If it throws for a file of an earlier message, the model
   * gets a note instead of that file.
   * @defaultValue none: an answer fails if its question has such a file
   */
  readonly loadAttachment?:
    | ((key: string, options: { signal: AbortSignal | undefined }) => Uint8Array | PromiseLike<Uint8Array>)
    | undefined;
  /**
   * The maximum size of the loaded files of one model call. The model gets the newest files that fit, and a note for each
   * earlier one. An answer fails if the files of its own question don't fit.
   * @defaultValue 20_000_000
   */
  readonly attachmentsMaxBytes?: number | undefined;
}

const attachmentOptions: OptionTable<AttachmentOptions, 'loadAttachment'> = new OptionTable({
  loadAttachment: { rule: rules.that((value) => typeof value === 'function', 'a function') },
  attachmentsMaxBytes: { rule: rules.whole(1), default: 20_000_000 },
});

export const attachmentScheme = 'attachment:';
const loadsAtOnce = 4;

/** Returns false for an attachment whose key the SDK would change or reject when it parses the URL. */
export const isKeyPreserved = (url: string): boolean =>
  !url.startsWith(attachmentScheme) || (URL.canParse(url) && new URL(url).href === url);

export function withAttachments(model: LanguageModel, given: AttachmentOptions, log: Logger): LanguageModel {
  const options = attachmentOptions.read(given);
  return wrapLanguageModel({
    model: resolveModel(model),
    middleware: {
      // The SDK would try to download a URL that the model doesn't support.
      async overrideSupportedUrls({ model }) {
        const urls = await model.supportedUrls;
        return { ...urls, '*/*': [...(urls['*/*'] ?? []), new RegExp(`^${attachmentScheme}`)] };
      },
      transformParams: ({ params }) => withFiles(params, options, log),
    },
  });
}

const rejectLoad = () =>
  Promise.reject(new SafeError('The question has an attachment. Pass loadAttachment to turn.model.'));

async function withFiles(
  params: CallOptions,
  { loadAttachment = rejectLoad, attachmentsMaxBytes }: ReturnType<typeof attachmentOptions.read>,
  log: Logger,
): Promise<CallOptions> {
  const { prompt, abortSignal: signal } = params;
  const questionAt = prompt.findLastIndex(({ role }) => role === 'user');
  const files = prompt.flatMap(({ content }, at) =>
    [...(typeof content === 'string' ? [] : content)].flatMap((part) =>
      part.type === 'file' && part.data.type === 'url' && part.data.url.protocol === attachmentScheme
        ? { part, key: part.data.url.href.slice(attachmentScheme.length), isRequired: at === questionAt }
        : [],
    ),
  );
  if (files.length === 0) return params;

  async function load({ key, isRequired }: (typeof files)[number]): Promise<Uint8Array | undefined> {
    try {
      return await loadAttachment(key, { signal });
    } catch (error) {
      if (isRequired || signal?.aborted) throw error;
      if (!(error instanceof FinalError))
        log.warn({ err: redacted(error) }, 'failed to load an earlier attachment');
      return undefined;
    }
  }
  const replacements = new Map<object, object>();
  // The question's files come first, and then the newest.
  const queue = files
    .toReversed()
    .toSorted((one, other) => Number(other.isRequired) - Number(one.isRequired));
  for (let bytes = 0; queue.length > 0;) {
    const group = queue.splice(0, loadsAtOnce);
    const loaded = bytes > attachmentsMaxBytes ? [] : await Promise.all(group.map(load));
    for (const [index, { part, isRequired }] of group.entries()) {
      const data = loaded[index];
      const fits = (bytes += data?.length ?? 0) <= attachmentsMaxBytes;
      if (isRequired && !fits)
        throw new FinalError(`The files are larger than ${attachmentsMaxBytes} bytes.`);
      const text = `[The attached file${part.filename ? ` ${JSON.stringify(part.filename)}` : ''} (${part.mediaType}) is not available.]`;
      replacements.set(
        part,
        data && fits ? { ...part, data: { type: 'data', data } } : { type: 'text', text },
      );
    }
  }
  const replaced = prompt.map((message) =>
    typeof message.content === 'string'
      ? message
      : { ...message, content: message.content.map((part) => replacements.get(part) ?? part) },
  );
  return { ...params, prompt: replaced as typeof prompt };
}
