// A document's text, which y-websocket's provider keeps in sync. The provider doesn't know what the server has stored,
// so each edit counts as unsent, and stays in the browser's store, until the server has answered a later flush.

import * as decoding from 'lib0/decoding';
import * as encoding from 'lib0/encoding';
import { WebsocketProvider } from 'y-websocket';
import * as Y from 'yjs';
import { messageTypes, piecesProtocol, profileOf, rejections, socketPath } from '../contract.ts';
import { me, token } from './api.ts';
import { showMessage } from './dom.ts';
import { forgetEdits, keepEdit, newEditKey, readEdits } from './unsent.ts';

const frameTooLarge = 1009;
/** A browser waits minutes for a handshake that the network has lost. */
const handshakeMaxMs = 20_000;

export class Content {
  readonly doc = new Y.Doc();
  readonly text = this.doc.getText('text');
  readonly provider: WebsocketProvider;
  /** True once the text is complete. It may then be edited, also while the socket reconnects. */
  isLoaded = false;
  /** Why the server has rejected the unsent edits. The socket stays closed while it is set. */
  rejection: 'full' | 'invalid' | undefined;
  /** The keys of the unsent edits, oldest first. It is undefined until those of earlier visits have been read. */
  unsent: readonly string[] | undefined;
  /** The edits of earlier visits, which wait for the text that they were made in. */
  #kept: Uint8Array[] = [];
  /** The number of unsent edits that the outstanding flush covers. */
  #flushedCount = 0;
  #pieces: Uint8Array[] = [];
  #handshakeTimer: ReturnType<typeof setTimeout> | undefined;
  readonly #id: string;
  readonly #onChange: () => void;

  constructor(id: string, onChange: () => void) {
    this.#id = id;
    this.#onChange = onChange;
    const url = location.origin.replace(/^http/, 'ws') + socketPath;
    const provider = (this.provider = new WebsocketProvider(url, id, this.doc, {
      connect: false,
      params: { token },
      protocols: [piecesProtocol],
      // Otherwise the tabs of one browser exchange edits directly, before they are stored and whatever their roles.
      disableBc: true,
      shouldReconnect: ({ code }) => code !== frameTooLarge && (code < 4400 || code >= 4500),
    }));
    this.#handleOwnMessages();
    // Yjs removes redundant formatting by itself, without an origin. Every tab does so, and no user has asked for it.
    this.doc.on('update', (update, origin) => [provider, this, null].includes(origin) || this.#keep(update));
    provider.on('status', ({ status }) => {
      this.#flushedCount = 0;
      this.#pieces = [];
      clearTimeout(this.#handshakeTimer);
      if (status === 'connecting')
        this.#handshakeTimer = setTimeout(() => provider.disconnect(), handshakeMaxMs);
      onChange();
    });
    provider.on('sync', (isSynced) => {
      if (!isSynced) return;
      // After a reconnect, other editors ignore this cursor until its clock has advanced.
      provider.awareness.setLocalStateField('user', profileOf(me));
      this.#finishLoading();
    });
    provider.on('closed', ({ code }) => {
      if (code === rejections.forbidden.code || code === rejections.missing.code) return;
      this.rejection = code === rejections.full.code || code === frameTooLarge ? 'full' : 'invalid';
      onChange();
    });
  }

  /** Reads the edits of earlier visits. Call it once, before `connect`. A new document has nothing else to load. */
  async start(isNew: boolean): Promise<void> {
    const { keys, updates, hasLoss } = await readEdits(this.#id);
    [this.unsent, this.#kept] = [keys, updates];
    if (hasLoss)
      showMessage('A large edit, and what followed it, may be lost: its tab closed before it was kept.');
    if (isNew) this.#finishLoading();
    this.#onChange();
  }

  connect(): void {
    if (!this.provider.shouldConnect && this.rejection === undefined) this.provider.connect();
  }

  async discardUnsent(): Promise<void> {
    this.provider.disconnect();
    await forgetEdits([...(this.unsent ?? [])]);
    this.unsent = [];
  }

  close(): void {
    this.provider.destroy();
    this.doc.destroy();
    clearTimeout(this.#handshakeTimer);
  }

  #finishLoading(): void {
    this.doc.transact(() => this.#kept.splice(0).forEach((update) => Y.applyUpdate(this.doc, update)), this);
    this.isLoaded = true;
    this.#flush();
  }

  #keep(update: Uint8Array): void {
    const key = newEditKey(this.#id);
    this.unsent = [...(this.unsent ?? []), key];
    keepEdit(key, update).catch(() =>
      showMessage(
        'This browser could not keep a copy of your edit. Leave this tab open until it says Saved.',
      ),
    );
    this.#flush();
  }

  /** Once it is synced, the provider has sent everything that the server lacks, and sends each edit as it is made. */
  #flush(): void {
    this.#onChange();
    if (!this.provider.synced || this.#flushedCount > 0 || !this.unsent?.length) return;
    this.#flushedCount = this.unsent.length;
    this.provider.ws?.send(Uint8Array.of(messageTypes.flush));
  }

  #handleOwnMessages(): void {
    const handlers = this.provider.messageHandlers;
    handlers[messageTypes.flush] = () => {
      void forgetEdits(this.unsent?.slice(0, this.#flushedCount) ?? []);
      this.unsent = this.unsent?.slice(this.#flushedCount);
      this.#flushedCount = 0;
      this.#flush();
    };
    handlers[messageTypes.piece] = (_, reader) =>
      void this.#pieces.push(decoding.readTailAsUint8Array(reader));
    handlers[messageTypes.lastPiece] = (reply, reader, provider, emitSynced) => {
      const joined = decoding.createDecoder(
        join([...this.#pieces.splice(0), decoding.readTailAsUint8Array(reader)]),
      );
      const type = decoding.readVarUint(joined);
      handlers[type]?.(reply, joined, provider, emitSynced, type);
    };
  }
}

const join = (pieces: readonly Uint8Array[]): Uint8Array =>
  encoding.encode((writer) => pieces.forEach((piece) => encoding.writeUint8Array(writer, piece)));
