// Shows who may open a document. Each control shows the stored access, and a pending change appears next to it.

import type { Access } from '../contract.ts';
import { me } from './api.ts';
import { avatar, byId, displayName, element, update } from './dom.ts';
import type { Session } from './session.ts';
import type { Field } from './unsent.ts';

const labels = { owner: 'Owner', editor: 'Can edit', reader: 'Can view', none: 'No access' };
const accesses: readonly Access[] = ['editor', 'reader', 'none'];

const linkHint = (access: Access): string =>
  access === 'none'
    ? 'The link admits nobody new. Only the members below can open this document.'
    : `Anyone with the link can ${access === 'editor' ? 'edit' : 'view'}, even someone whom you removed, as a new guest. ` +
      'Members keep their own access if you change this.';

export function showSharing(session: Session): void {
  const { id, info, changes } = session;
  const isOwner = info?.role === 'owner';

  function row(field: Field, name: string, stored: Access | 'owner', ...icon: Node[]): HTMLElement {
    const pending = changes.get(field) as Access | undefined;
    const label = element('span', '', name);
    if (pending) label.append(element('small', 'pending', `Changing to “${labels[pending]}”…`));
    if (!isOwner || stored === 'owner')
      return element('li', 'row', ...icon, label, element('small', '', labels[stored]));
    const options = accesses.flatMap((access) => {
      const option = new Option(labels[access], access);
      // The stored access is selected as a hidden copy, so that the user can also choose it again.
      const copy = Object.assign(new Option(labels[stored], stored), { hidden: true });
      return access === pending ? [option, copy] : option;
    });
    const select = Object.assign(element('select', '', ...options), { ariaLabel: `Access: ${name}` });
    select.selectedIndex = options.findIndex((option) => (pending ? option.hidden : option.value === stored));
    select.onchange = () => session.change(field, select.value);
    return element('li', 'row', ...icon, label, select);
  }

  const pending = [...changes].filter(([field]) => field !== 'title');
  update(byId('link'), [id, isOwner, info?.linkAccess, changes.get('link')], () =>
    info
      ? [
          row('link', 'Anyone with the link', info.linkAccess),
          element('li', 'hint', linkHint(info.linkAccess)),
        ]
      : [],
  );
  const active = info?.members.filter(({ role }) => role !== 'none') ?? [];
  const removed = info?.members.filter(({ role }) => role === 'none' && isOwner) ?? [];
  for (const [list, members] of [
    ['members', active],
    ['removed', removed],
  ] as const)
    update(byId(list), [id, isOwner, members, pending], () =>
      members.map(({ user, role }) =>
        row(`member:${user}`, displayName(user) + (user === me ? ' (you)' : ''), role, avatar(user)),
      ),
    );
  byId('removed-section').hidden = removed.length === 0;
  byId('invite').hidden = info === undefined;
}

// Each click opens the link as a guest that the document has never seen.
const invite = byId<HTMLAnchorElement>('invite');
for (const type of ['pointerdown', 'click'])
  invite.addEventListener(
    type,
    () => (invite.href = `/?guest=${crypto.randomUUID().slice(0, 8)}${location.hash}`),
  );
