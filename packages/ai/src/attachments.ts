// Replaces each `attachment:KEY` URL in a prompt with the file that the application loads for that key. This happens
// inside the model's step, so the bytes reach neither the transcript nor the run's history.

import { type LanguageModel, wrapLanguageModel } from 'ai';
import { resolveModel } from './durable-model.ts';

/** The option of `turn.model` for files in the application's own storage. */
export interface AttachmentOptions {
  /**
   * Loads the file of a part whose `url` is `attachment:KEY`, before each attempt of a model call. A page can name any
   * key, so check that the file belongs to `turn.run.startedBy`.
   * @defaultValue none: an answer fails if its prompt has such a file
   */
  readonly loadAttachment?:
    | ((key: string, options: { signal: AbortSignal | undefined }) => Uint8Array | PromiseLike<Uint8Array>)
    | undefined;
}

export const attachmentScheme = 'attachment:';

/** Returns false for an attachment whose key the SDK would change or reject when it parses the URL. */
export const isKeyPreserved = (url: string): boolean =>
  !url.startsWith(attachmentScheme) || (URL.canParse(url) && new URL(url).href === url);

export function withAttachments(
  given: LanguageModel,
  load: AttachmentOptions['loadAttachment'],
): LanguageModel {
  if (load === undefined) return given;
  return wrapLanguageModel({
    model: resolveModel(given),
    middleware: {
      // The SDK would try to download a URL that the model doesn't support.
      async overrideSupportedUrls({ model }) {
        const urls = await model.supportedUrls;
        return { ...urls, '*/*': [...(urls['*/*'] ?? []), new RegExp(`^${attachmentScheme}`)] };
      },
      async transformParams({ params }) {
        const prompt: typeof params.prompt = [];
        for (const message of params.prompt) {
          if (message.role !== 'user') {
            prompt.push(message);
            continue;
          }
          const content = [...message.content];
          for (const [index, part] of content.entries()) {
            if (part.type !== 'file' || part.data.type !== 'url') continue;
            const { protocol, href } = part.data.url;
            if (protocol !== attachmentScheme) continue;
            const data = await load(href.slice(protocol.length), { signal: params.abortSignal });
            content[index] = { ...part, data: { type: 'data', data } };
          }
          prompt.push({ ...message, content });
        }
        return { ...params, prompt };
      },
    },
  });
}
