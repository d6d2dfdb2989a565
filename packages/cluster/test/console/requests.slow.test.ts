import { describe, expect, test } from 'vitest';
import { startShop } from './shop.ts';

describe('inspecting an entity', () => {
  test.each(['cluster', 'node'] as const)(
    'any node can read a passivated entity without activating it (store scope: %s)',
    async (storeScope) => {
      const { world, orders, settle, ask, idOwnedBy } = await startShop(
        { passivateAfterMs: 1_000 },
        storeScope,
      );
      const id = await idOwnedBy('b');
      expect(await ask('entity', { id })).toMatchObject({
        status: 'unloaded',
        saved: { why: 'No state has been saved.' },
      });
      await settle(orders.get(id).ask.add('pen'));
      await world.simulation.advance(5_000);
      for (const at of 'abc')
        expect(await ask('entity', { id }, at)).toEqual({
          nodeId: 'b',
          status: 'unloaded',
          waiting: 0,
          next: [],
          version: 1,
          saved: { state: { card: '', items: ['pen'] } },
        });
      expect(world.node('b').inspect().entities).toMatchObject([{ count: 0 }]);
      await settle(orders.delete(id));
      expect((await ask('entity', { id })).saved).toEqual({ why: 'No state has been saved.' });
    },
  );

  test('the console shows the current message, queued messages and state of a blocked entity', async () => {
    const { world, orders, settle, ask } = await startShop();
    const ref = orders.get('7');
    await settle(ref.ask.add('pen'));
    ref.tell.note('pad');
    ref.ask.hang('here').catch(() => {});
    ref.ask.add('ink').catch(() => {});
    for (let at = 0; at < 30; at += 1) ref.tell.note(`${at}`);
    await world.simulation.advance(100);
    const details = await ask('entity', { id: '7' });
    expect(details).toMatchObject({
      status: 'loaded',
      inHand: { name: 'hang', payload: 'here' },
      waiting: 31,
      live: { state: { items: ['pen', 'pad'] } },
      saved: { state: { items: ['pen', 'pad'] } },
    });
    expect(details.next).toHaveLength(20);
    expect(details.next.slice(0, 2)).toEqual([
      { name: 'add', payload: 'ink' },
      { name: 'note', payload: '0' },
    ]);
  });

  test('another node reads the saved state while the owner is paused, and the entity keeps working', async () => {
    const { world, orders, settle, idOwnedBy } = await startShop();
    const [owner, other] = world.node('c').leader() === 'b' ? ['a', 'b'] : ['b', 'a'];
    const id = await idOwnedBy(owner);
    await settle(orders.get(id).ask.add('pen'));
    world.simulation.pause(owner, 2_200);
    const requests = [other, 'c'].map((at) => world.node(at).askConsole('entity', { kind: 'order', id }));
    for (const details of await settle(Promise.all(requests)))
      expect(details).toMatchObject({ status: 'unknown', saved: { state: { items: ['pen'] } } });
    await world.simulation.advance(1_000);
    expect(await settle(orders.get(id).ask.add('ink'))).toBe(2);
  });
});

describe('calling an entity from the console', () => {
  test('a console call is not resent when the owner responds slowly', async () => {
    const { world, orders, settle, ask, idOwnedBy } = await startShop();
    const id = await idOwnedBy('a');
    world.simulation.pause('a', 2_000);
    expect(await ask('call', { id, message: 'add', payload: 'pen' }, 'b')).toEqual({
      kind: 'answered',
      answer: 1,
    });
    await world.simulation.advance(30_000);
    expect(await settle(orders.get(id).ask.add('ink'))).toBe(2);
  });
});
