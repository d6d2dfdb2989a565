export { type BlobRef, partBytes } from './blob.ts';
export { readBlob, streamBlob, writeBlob } from './transfer.ts';
export { adoptBlob, blobHandlers, blobMessages, blobState, deleteBlob } from './uploads.ts';
