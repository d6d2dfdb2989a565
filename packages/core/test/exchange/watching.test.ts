import { type Recipient, Watched, type Watcher, Watching } from '@actor/core/internal';
import { describe, expect, test } from 'vitest';

const at = (path: string): Recipient => ({ address: `tcp://b:1/${path}`, uid: undefined }) as Recipient;
const cart = (): Recipient => at('cart');

function watcher(): Watcher & { readonly terminatedAddresses: string[] } {
  const terminatedAddresses: string[] = [];
  return { terminatedAddresses, terminated: (of: Recipient) => void terminatedAddresses.push(of.address) };
}

function watches(): { readonly remote: Watching<Recipient>; readonly sent: string[] } {
  const sent: string[] = [];
  const remote = new Watching<Recipient>({
    watch: (id, { address }) => address.length < 20 && sent.push(`watch ${id} ${address.slice(10)}`) > 0,
    unwatch: (id) => void sent.push(`unwatch ${id}`),
  });
  return { remote, sent };
}

describe('watching a remote actor', () => {
  test('a remote watch fires once, even if the actor terminates and then the connection is lost', () => {
    const { remote } = watches();
    const one = watcher();
    remote.watch(cart(), one);
    remote.terminated(1);
    remote.terminated(1);
    remote.end();
    expect(one.terminatedAddresses).toEqual(['tcp://b:1/cart']);
  });

  test('several local watchers of one remote actor cause only one watch request to the peer', () => {
    const { remote, sent } = watches();
    const [one, two] = [watcher(), watcher()];
    for (const each of [one, two, one]) remote.watch(cart(), each);
    remote.unwatch(cart(), one);
    expect(sent).toEqual(['watch 1 cart']);
    remote.unwatch(cart(), two);
    expect(sent).toEqual(['watch 1 cart', 'unwatch 1']);
    remote.end();
    expect([...one.terminatedAddresses, ...two.terminatedAddresses]).toEqual([]);
  });

  test('each watch of an unreachable address fires immediately', () => {
    const { remote, sent } = watches();
    const one = watcher();
    const far = at('x'.repeat(20));
    remote.watch(far, one);
    remote.watch(far, one);
    remote.end();
    expect(one.terminatedAddresses).toHaveLength(2);
    expect(sent).toEqual([]);
  });

  test('a remote actor can be watched again from within the termination callback', () => {
    const { remote, sent } = watches();
    const again = watcher();
    remote.watch(cart(), { terminated: () => remote.watch(cart(), again) });
    remote.terminated(1);
    expect(sent).toEqual(['watch 1 cart', 'watch 2 cart']);
    remote.terminated(2);
    expect(again.terminatedAddresses).toHaveLength(1);
  });
});

describe('being watched by the peer', () => {
  test('a peer that watches a local actor is notified once when the actor stops, and not at all if it has removed the watch', () => {
    const local = new Map<string, Watcher>();
    const actor = (path: string) => ({
      watch: (by: Watcher) => void local.set(path, by),
      unwatch: () => void local.delete(path),
    });
    const answered: number[] = [];
    const inbound = new Watched({ terminated: (id) => void answered.push(id) }, 2);
    inbound.watch(1, actor('a'));
    inbound.watch(2, actor('b'));
    inbound.watch(3, actor('beyond the bound'));
    expect(answered).toEqual([3]);
    const [a, b] = [local.get('a'), local.get('b')];
    inbound.unwatch(2);
    for (let i = 0; i < 2; i += 1) for (const each of [a, b]) each?.terminated(cart());
    expect(answered).toEqual([3, 1]);
    inbound.watch(4, actor('c'));
    inbound.end();
    expect([...local.keys()]).toEqual(['a']);
  });
});
