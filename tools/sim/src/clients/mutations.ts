// Bugs in live views, which are injected to check that the gateway and client simulation finds each one.
import { fileURLToPath } from 'node:url';
import type { Mutation } from '../mutation-gate.ts';

const buildOf = (name: string): string =>
  fileURLToPath(new URL(`../../../../packages/${name}/dist`, import.meta.url));

export const clientBugs: { readonly built: string; readonly mutations: readonly Mutation[] } = {
  built: buildOf('gateway'),
  mutations: [
    {
      row: 'V1',
      bug: "A new watch gets the gateway's cached value without a barrier",
      file: 'sessions/watch.js',
      text: 'this.view = join(this);',
      replacement:
        'this.view = join(this); this.#requiredBarrier = Math.min(1, this.view.requestBarrier(this)); this.onChange(); return;',
    },
    {
      row: 'V2',
      bug: "A reply is sent without a barrier for the client's views",
      file: 'sessions/watches.js',
      text: 'if (watches.length === 0)',
      replacement: 'if (true)',
    },
    {
      row: 'V3',
      bug: 'A view reads the working state instead of the committed one',
      built: buildOf('core'),
      file: 'cell/view-values.js',
      text: 'this.#committed === undefined ? readMemory()?.state : this.#committed.read()',
      replacement: 'readMemory()?.state',
    },
    {
      row: 'V4',
      bug: "A page doesn't retry a failed watch until it reconnects",
      built: buildOf('client'),
      file: 'live/recovering-view.js',
      text: 'runtime.after(waitMs, retry)',
      replacement: 'undefined',
    },
    {
      row: 'V5',
      bug: 'A gateway relies on the owner to apply the schema of a view',
      file: 'views/view-request.js',
      text: 'checks.length === 0 ? undefined : applySchema',
      replacement: 'undefined',
    },
    {
      row: 'V6',
      bug: 'A value is live again as soon as its session has resumed',
      built: buildOf('client'),
      file: 'live/watch.js',
      text: 'session.welcome?.sent ?? 0',
      replacement: '0',
    },
    {
      row: 'V7',
      bug: 'A presence list is live with users who have not rejoined',
      built: buildOf('client'),
      file: 'presence/presence.js',
      text: "known.isConfirmed ? 'live' : 'stale'",
      replacement: "'live'",
    },
    {
      row: 'V8',
      bug: 'A watch creates the entity that it activates',
      built: buildOf('cluster'),
      file: 'entities/activation.js',
      text: 'this.#readOnly = mode;',
      replacement: '',
    },
  ],
};
