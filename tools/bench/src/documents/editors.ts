// Opens documents with each system's own, unmodified provider. An editor has its own socket.
import { WebSocket } from 'ws';
import type * as Y from 'yjs';
import { pollUntil } from '../poll.ts';
import { loadHocuspocus } from './hocuspocus.ts';

export interface Deployment {
  readonly system: 'ours' | 'hocuspocus';
  /** The URL of each server. Editors take them in turn. */
  readonly urls: readonly string[];
}

export class Editors {
  /** The connections that have ended by themselves, as when their document moves. Their providers reconnect. */
  lostCount = 0;
  readonly #deployment: Deployment;
  readonly #closers: (() => void)[] = [];

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
  }

  /** Resolves once the editor has the document's content. */
  async open(id: string): Promise<Y.Doc> {
    const { system, urls } = this.#deployment;
    const Yjs = system === 'ours' ? await import('yjs') : loadHocuspocus('yjs');
    const doc = new Yjs.Doc();
    let isClosed = false;
    const onLost = (): void => void (isClosed || this.lostCount++);
    const at = this.#closers.push(() => ((isClosed = true), provider.destroy(), doc.destroy()));
    const url = urls[at % urls.length] ?? '';
    const provider = await (system === 'ours' ? connectToOurs : connectToHocuspocus)(url, id, doc, onLost);
    await pollUntil(`the document ${id} to open`, () => provider.synced);
    return doc;
  }

  closeAll(): void {
    for (const close of this.#closers.splice(0)) close();
  }
}

async function connectToOurs(url: string, id: string, doc: Y.Doc, onLost: () => void) {
  const { WebsocketProvider } = await import('y-websocket');
  const provider = new WebsocketProvider(url, id, doc, {
    WebSocketPolyfill: WebSocket as never,
    disableBc: true,
  });
  provider.on('connection-close', onLost);
  return provider;
}

async function connectToHocuspocus(url: string, name: string, document: Y.Doc, onLost: () => void) {
  const { HocuspocusProvider } = loadHocuspocus('@hocuspocus/provider');
  const provider = new HocuspocusProvider({ url, name, document, WebSocketPolyfill: WebSocket });
  provider.on('disconnect', onLost);
  return provider;
}
