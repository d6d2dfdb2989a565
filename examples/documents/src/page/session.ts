// One document that is shown, or that has something unsaved. Its content arrives through the socket. Everything else
// is polled, by one loop that also sends the user's changes, so `info` is always what the server last said.

import * as Y from 'yjs';
import type { DocumentInfo, Role } from '../contract.ts';
import { pause, RejectedError, request, untilAnswered } from './api.ts';
import { Content } from './content.ts';
import { clearMessageOf, displayName, showMessage } from './dom.ts';
import { type Field, forgetChange, keepChange, readChanges } from './unsent.ts';

const pollMs = 2_000;

/** Writes each image as an empty string. */
class OutlineEncoder extends Y.UpdateEncoderV1 {
  override writeJSON(value: unknown): void {
    super.writeJSON(Object.hasOwn(Object(value), 'image') ? { image: '' } : value);
  }
}

const reasonOf = (error: Error): string =>
  error instanceof RejectedError && error.refusal === 'forbidden'
    ? 'Your access does not allow it.'
    : error.message;

export class Session {
  readonly id: string;
  readonly content: Content;
  info: DocumentInfo | undefined;
  /** Why the user can't open the document. */
  refusal: string | undefined;
  /** False if the last request got no answer. */
  isReachable = true;
  /** A version that is `stored` is still pending on the screen, until `info` lists it. */
  version: 'sending' | 'stored' | undefined;
  /** This tab's changes that `info` may lack. Another tab may have sent one, and taken it from the browser's store. */
  readonly #ownChanges = new Map<Field, string>();
  #isNew: boolean;
  #isClosed = false;
  #wake = (): void => {};
  readonly #path: string;
  readonly #onChange: () => void;

  constructor(id: string, onChange: () => void) {
    this.id = id;
    this.#path = `documents/${encodeURIComponent(id)}`;
    this.#onChange = onChange;
    this.#isNew = this.changes.has('create');
    this.content = new Content(id, onChange);
    // The socket closes when the user's role changes, and when the document is deleted.
    this.content.provider.on('sync', (isSynced) => isSynced || this.#wake());
    void this.#run();
  }

  get changes(): Map<Field, string> {
    return new Map([...this.#ownChanges, ...readChanges(this.id)]);
  }

  get role(): Role | undefined {
    return this.info?.role ?? (this.#isNew ? 'owner' : undefined);
  }

  get canEdit(): boolean {
    return this.role === 'owner' || this.role === 'editor';
  }

  get title(): string | undefined {
    return this.changes.get('title') ?? this.info?.title ?? (this.#isNew ? '' : undefined);
  }

  get hasUnsentEdits(): boolean {
    return Boolean(this.content.unsent?.length);
  }

  get isPending(): boolean {
    return this.hasUnsentEdits || this.changes.size > 0 || this.version !== undefined;
  }

  change(field: Field, value = ''): void {
    keepChange(this.id, field, value);
    this.#ownChanges.set(field, value);
    this.#wake();
    this.#onChange();
  }

  retry(): void {
    this.content.rejection = undefined;
    this.#wake();
    this.#onChange();
  }

  /** Saves what is on the screen now, however long that takes to arrive. */
  async saveVersion(): Promise<void> {
    const { content } = this;
    const outline = Y.encodeStateAsUpdateV2(content.doc, undefined, new OutlineEncoder());
    const whole = Y.encodeStateAsUpdate(content.doc);
    const [key, lastEdit = ''] = [crypto.randomUUID(), content.unsent?.at(-1)];
    const send = (body: Uint8Array) =>
      untilAnswered(() => request<string>('PUT', `${this.#path}/versions`, { key }, body));
    clearMessageOf('saveVersion');
    this.version = 'sending';
    this.#onChange();
    try {
      // The outline's images may be on their way through the socket.
      while ((this.#isNew || content.unsent?.includes(lastEdit)) && this.canEdit && !content.rejection)
        await pause(100);
      if ((await send(outline)) !== 'saved' && (await send(whole)) !== 'saved')
        throw new Error('It has an empty image.');
      this.version = 'stored';
    } catch (error) {
      this.version = undefined;
      showMessage(`The version was not saved. ${reasonOf(error as Error)}`, 'saveVersion');
    }
    this.#wake();
    this.#onChange();
  }

  close(): void {
    this.#isClosed = true;
    this.content.close();
  }

  async #run(): Promise<void> {
    await this.content.start(this.#isNew);
    while (!this.#isClosed) {
      const woken = new Promise<void>((resolve) => (this.#wake = resolve));
      try {
        if (!document.hidden || this.isPending || !this.content.provider.synced) await this.#exchange();
      } catch (error) {
        this.isReachable = error instanceof RejectedError;
        // An owner may let the user in later, but nothing else ends a refusal.
        if (error instanceof RejectedError && !(await this.#handleRefusal(error))) return this.#onChange();
      }
      this.#onChange();
      await Promise.race([woken, pause(pollMs)]);
    }
  }

  async #exchange(): Promise<void> {
    if (this.changes.has('create')) await request('PUT', this.#path);
    else if (this.info === undefined) await request('POST', `${this.#path}/join`);
    forgetChange(this.id, 'create', '');
    let info = await this.#refresh();
    for (let change; !this.#isClosed && ([change] = readChanges(this.id)) && change;) {
      const [field, value] = change;
      if (await this.#send(field, value, info)) {
        if (!this.#ownChanges.has(field)) this.#ownChanges.set(field, value);
        forgetChange(this.id, field, value);
      }
      info = await this.#refresh();
    }
  }

  async #refresh(): Promise<DocumentInfo> {
    const isVersionStored = this.version === 'stored';
    const unsent = readChanges(this.id);
    const sent = [...this.#ownChanges].filter(([field]) => !unsent.has(field));
    this.info = await request<DocumentInfo>('GET', this.#path);
    for (const [field, value] of sent)
      if (this.#ownChanges.get(field) === value) this.#ownChanges.delete(field);
    if (isVersionStored) this.version = undefined;
    [this.refusal, this.isReachable, this.#isNew] = [undefined, true, false];
    if (!this.#isClosed) this.content.connect();
    this.#onChange();
    return this.info;
  }

  /** Returns false if another change came first. This one is then sent again, unless the user has replaced it. */
  async #send(field: Field, value: string, info: DocumentInfo): Promise<boolean> {
    const revision = String(field === 'title' ? info.titleRevision : info.accessRevision);
    const user = field.replace(/^member:/, '');
    try {
      if (field === 'delete') await request('DELETE', this.#path);
      else if (field === 'title') await request('PUT', `${this.#path}/title`, { title: value, revision });
      else if (field === 'link') await request('PUT', `${this.#path}/link`, { access: value, revision });
      else await request('PUT', `${this.#path}/members`, { user, access: value, revision });
    } catch (error) {
      if (!(error instanceof RejectedError) || error.refusal === 'missing') throw error;
      if (error.refusal === 'outdated') return false;
      const what =
        field === 'title'
          ? 'The title'
          : `The access of ${field === 'link' ? 'the link' : displayName(user)}`;
      showMessage(`${what} was not changed. ${reasonOf(error)}`);
    }
    return true;
  }

  /** Returns true if the refusal may end. */
  async #handleRefusal({ refusal, message }: RejectedError): Promise<boolean> {
    const { changes } = this;
    const isDeleted = refusal === 'missing' && (this.info !== undefined || changes.has('delete'));
    this.refusal = isDeleted ? 'This document was deleted.' : message;
    [this.info, this.#isNew] = [undefined, false];
    if (this.version === 'stored') this.version = undefined;
    this.content.provider.disconnect();
    for (const [field, value] of changes) forgetChange(this.id, field, value);
    this.#ownChanges.clear();
    if (changes.has('delete')) await this.content.discardUnsent();
    else if (changes.has('title'))
      showMessage(`The title “${changes.get('title')}” was not saved. ${this.refusal}`);
    return refusal === 'forbidden' || refusal === 'full';
  }
}
