// Handles what the user pastes, drops or picks. Quill ignores what it can't use, and knows no limit. Here everything
// is either inserted or refused with a reason, before it can become an edit that the server would reject.

import type Quill from 'quill';
import type { Op, Range } from 'quill';
import Clipboard from 'quill/modules/clipboard.js';
import Uploader from 'quill/modules/uploader.js';
import { documentMaxBytes } from '../contract.ts';
import { Delta } from './delta.ts';
import { clearMessageOf, showMessage } from './dom.ts';

export const imageTypes = ['image/png', 'image/jpeg', 'image/gif', 'image/webp', 'image/avif'];
/** Pasting leaves the rest of the limit for typing, and for what Yjs adds. */
const pastedMaxBytes = documentMaxBytes - 2 * 2 ** 20;

const explain = (text: string): void => showMessage(text, 'paste');
const imageOf = ({ insert }: Op): string => (insert as { image?: string } | undefined)?.image ?? '';
const bytesOf = ({ ops }: Delta): number =>
  ops.reduce(
    (sum, op) => sum + (typeof op.insert === 'string' ? new Blob([op.insert]).size : imageOf(op).length),
    0,
  );
const megabytes = (bytes: number): string => `${(Math.max(0, bytes) / 2 ** 20).toFixed(1)} MB`;

/** Returns false, and tells the user, if the document has no room for the bytes in place of the range. */
function checkRoom(quill: Quill, range: Range, bytes: number): boolean {
  const freeBytes =
    pastedMaxBytes - bytesOf(quill.getContents()) + bytesOf(quill.getContents(range.index, range.length));
  if (bytes > freeBytes)
    explain(
      `Nothing was inserted: it would take ${megabytes(bytes)}, and this document has room for ${megabytes(freeBytes)}. ` +
        'Use a smaller image, delete other images, or continue in a new document.',
    );
  return bytes <= freeBytes;
}

function replace(quill: Quill, range: Range, inserted: Delta): void {
  quill.updateContents(new Delta().retain(range.index).delete(range.length).concat(inserted), 'user');
  quill.setSelection(range.index + inserted.length(), 'silent');
  quill.scrollSelectionIntoView();
}

export class CheckingClipboard extends Clipboard {
  override onPaste(range: Range, data: { text?: string; html?: string }): void {
    clearMessageOf('paste');
    const all: Delta = this.convert(data, this.quill.getFormat(range.index));
    // The page loads nothing from other sites, which would learn who reads the document.
    const pasted = new Delta(
      all.filter((op) => typeof op.insert === 'string' || imageOf(op).startsWith('data:image/')),
    );
    if (pasted.length() < all.length())
      explain('An image or video that links to a website was left out. Save the image, and insert its file.');
    if (pasted.length() > 0 && checkRoom(this.quill, range, bytesOf(pasted)))
      replace(this.quill, range, pasted);
  }
}

export class CheckingUploader extends Uploader {
  /** Counts the documents that the editor has shown, so that an image never lands in a later one. */
  generation = 0;

  override upload(range: Range, list: FileList | File[]): void {
    clearMessageOf('paste');
    const files = Array.from(list);
    if (!this.quill.isEnabled())
      return explain('Nothing was inserted, because you can’t edit this document now.');
    if (files.length === 0 || files.some(({ type }) => !imageTypes.includes(type)))
      return explain('Nothing was inserted. Use the file of a PNG, JPEG, GIF, WebP or AVIF image.');
    // A data URL takes four bytes for every three.
    if (
      !checkRoom(
        this.quill,
        range,
        files.reduce((sum, { size }) => sum + (size * 4) / 3, 0),
      )
    )
      return;
    const { generation } = this;
    Promise.all(files.map(readImage)).then(
      (images) =>
        generation === this.generation && this.quill.isEnabled()
          ? replace(this.quill, range, new Delta(images.map((image) => ({ insert: { image } }))))
          : explain('The image was not inserted, because its document was closed first.'),
      () => explain('Nothing was inserted, because the image could not be read.'),
    );
  }
}

const readImage = (file: File): Promise<unknown> =>
  new Promise((resolve, onerror) => {
    const reader = Object.assign(new FileReader(), { onload: () => resolve(reader.result), onerror });
    reader.readAsDataURL(file);
  });
