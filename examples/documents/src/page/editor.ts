// Binds Quill to the content of the document that is shown.

import Quill from 'quill';
import QuillCursors from 'quill-cursors';
import { QuillBinding } from 'y-quill';
import type { Content } from './content.ts';
import { avatar, byId } from './dom.ts';
import { reconcile } from './reconciling.ts';
import { CheckingClipboard, CheckingUploader, imageTypes } from './pasting.ts';

Quill.register(
  {
    'modules/cursors': QuillCursors,
    'modules/clipboard': CheckingClipboard,
    'modules/uploader': CheckingUploader,
  },
  true,
);

export const quill = new Quill('#editor', {
  theme: 'snow',
  readOnly: true,
  placeholder: 'Write something, or paste an image…',
  modules: {
    cursors: true,
    history: { userOnly: true },
    uploader: { mimetypes: imageTypes },
    toolbar: [
      [{ header: [1, 2, false] }],
      ['bold', 'italic', 'underline', 'strike'],
      [{ list: 'bullet' }, { list: 'ordered' }, { list: 'check' }, { indent: '-1' }, { indent: '+1' }],
      ['blockquote', 'code-block', 'link', 'image'],
      ['clean'],
    ],
  },
});

// Quill would take the Tab key for indenting, which traps a user of the keyboard.
quill.container.addEventListener('keydown', (event) => event.key === 'Tab' && event.stopPropagation(), true);

let bound: { readonly content: Content; unbind(): void } | undefined;

export function showContent(content: Content | undefined, canEdit: boolean): void {
  if (content !== bound?.content) {
    bound?.unbind();
    bound = content && { content, unbind: bind(content) };
  }
  const isEnabled = content !== undefined && canEdit;
  if (quill.isEnabled() !== isEnabled) quill.enable(isEnabled);
}

function bind({ text, provider: { awareness } }: Content): () => void {
  const binding = new QuillBinding(text, quill, awareness);
  const stopReconciling = reconcile(quill, binding);
  quill.history.clear();
  function showPresent(): void {
    const users = Array.from(
      awareness.getStates().values(),
      ({ user }) => user as { id: string } | undefined,
    );
    byId('present').replaceChildren(
      ...[...new Set(users.flatMap((user) => user?.id ?? []))].slice(0, 8).map(avatar),
    );
  }
  awareness.on('change', showPresent);
  showPresent();

  return () => {
    stopReconciling();
    binding.destroy();
    awareness.off('change', showPresent);
    awareness.setLocalStateField('cursor', null);
    (quill.uploader as CheckingUploader).generation += 1;
    (quill.getModule('cursors') as { clearCursors(): void }).clearCursors();
    quill.setText('');
    byId('present').replaceChildren();
  };
}
