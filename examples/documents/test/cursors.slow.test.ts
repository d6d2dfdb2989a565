// Tests the editors' cursors on three simulated nodes.
import { expect, test } from 'vitest';
import { withDocument } from './document-world.ts';
import type { SimulatedEditor } from './simulated-editor.ts';

const positionsSeenBy = ({ cursors }: SimulatedEditor): string[] =>
  Array.from(cursors.values(), ({ state }) => state as { at: number; user: { name: string } } | null)
    .flatMap((state) => (state ? `${state.user.name} at ${state.at}` : []))
    .toSorted();

test("a cursor carries its user's real name, can't be moved by another user, and leaves with its socket", () =>
  withDocument(async ({ cluster, open }) => {
    const [ada, bob] = [open('ada', 1), open('bob', 2)];
    ada.sendCursor({ client: 1, clock: 1, state: { at: 7, user: { name: 'The boss' } } });
    await cluster.sleep(100);
    for (const client of bob.cursors.keys()) bob.sendCursor({ client, clock: 9, state: { at: 0 } });
    const eve = open('eve', 3);
    await cluster.sleep(100);
    for (const editor of [ada, bob, eve]) expect(positionsSeenBy(editor)).toEqual(['ada at 7']);
    // Under any other id, the author's tab would show its own cursor as that of another editor.
    expect([...ada.cursors.keys()]).toEqual([1]);
    ada.socket.leave();
    await cluster.sleep(100);
    expect(positionsSeenBy(eve)).toEqual([]);
  }));

test("a reader who uses the id of a tab that is reconnecting doesn't suppress its cursor", () =>
  withDocument(async ({ cluster, open }) => {
    const [ada, bob, eve] = [open('ada', 1), open('bob', 2), open('eve', 3)];
    ada.sendCursor({ client: 1, clock: 1, state: { at: 7 } });
    await cluster.sleep(100);
    ada.socket.terminate();
    await cluster.sleep(100);
    eve.sendCursor({ client: 1, clock: 1_000, state: { at: 0 } });
    await cluster.sleep(100);
    ada.reconnectIfClosed();
    ada.sendCursor({ client: 1, clock: 2, state: { at: 8 } });
    await cluster.sleep(100);
    for (const editor of [ada, bob]) expect(positionsSeenBy(editor)).toEqual(['ada at 8', 'eve at 0']);
    eve.socket.leave();
    await cluster.sleep(100);
    expect(positionsSeenBy(bob)).toEqual(['ada at 8']);
  }));

test('other users see a cursor under the same id after the document has moved', () =>
  withDocument(async ({ cluster, open }) => {
    const [bob, eve] = [open('bob', 1), open('eve', 2)];
    bob.sendCursor({ client: 1, clock: 1, state: { at: 7 } });
    await cluster.sleep(100);
    await cluster.crash();
    await cluster.sleep(15_000);
    for (const editor of [eve, bob]) editor.reconnectIfClosed();
    bob.sendCursor({ client: 1, clock: 2, state: { at: 8 } });
    await cluster.sleep(1_000);
    expect(positionsSeenBy(eve)).toEqual(['bob at 8']);
  }));

test('the echo of a cursor that has grown past the limit by its name closes no socket', () =>
  withDocument(async ({ cluster, open }) => {
    const [ada, eve] = [open('ada', 1), open('eve', 2)];
    const frames: Uint8Array[] = [];
    await cluster.sleep(100);
    ada.socket.onFrame = (frame) => frames.push(frame as Uint8Array);
    eve.sendCursor({ client: 1, clock: 1, state: { note: 'x'.repeat(1_980) } });
    await cluster.sleep(100);
    ada.socket.write(...frames);
    await cluster.sleep(100);
    expect([frames.length, ada.socket.closeCode]).toEqual([1, undefined]);
  }));
