// Tests the hooks of @actor/client/react with React's real renderers and a real gateway.
import { live } from '@actor/client/live';
import { type Live, useStatus, useStream, useTopic, useView } from '@actor/client/react';
import { Window } from 'happy-dom';
import { Activity, createElement as h, type ReactNode, StrictMode } from 'react';
import { createRoot, hydrateRoot, type Root } from 'react-dom/client';
import { renderToString } from 'react-dom/server';
import { afterAll, beforeAll, expect, expectTypeOf, onTestFinished, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { waitOptions } from './http.int.ts';
import { type Line, prices, type Room } from './room.ts';
import type { List } from './list.ts';
import { startListGateway } from './gateway-server.int.ts';

const window = new Window();
beforeAll(() => void vi.stubGlobal('window', window));
afterAll(async () => {
  // Let React's scheduled work finish first, because it still reads `window`.
  await window.happyDOM.close();
  await new Promise(setImmediate);
  vi.unstubAllGlobals();
});

const strict = (node: ReactNode) => h(StrictMode, null, node);
const texts = { initial: [] as string[], reduce: (all: string[], { text }: Line) => [...all, text] };

async function page() {
  const node = await startListGateway();
  const sockets: WebSocket[] = [];
  class Counted extends WebSocket {
    constructor(url: string, protocol: string) {
      super(url, protocol);
      sockets.push(this);
    }
  }
  const client = node.client({ WebSocket: Counted });
  const room = (key: string) => client.ref<typeof Room>('room', key);
  const element = window.document.createElement('div');
  let root: Root | undefined;
  onTestFinished(() => root?.unmount());
  const renders: string[] = [];
  const shown = (text: string) => (renders.push(text), text);
  const Lines = ({ id, after = 0 }: { id?: string; after?: number }) => {
    const open = id !== undefined && (() => room(id).stream.lines({ after }));
    const { status, value, error } = useStream(open, [id, after], texts);
    expectTypeOf(value).toEqualTypeOf<string[]>();
    return shown(`${id}@${after} ${status} ${value.join()}${(error as { code?: string })?.code ?? ''}`);
  };
  const list = (key: string) => client.ref<typeof List>('list', key);
  const restarts: (() => void)[] = [];
  const Search = ({ id, start = '', initial }: { id?: string; start?: string; initial?: string[] }) => {
    const { status, value, restart } = useView(id !== undefined && live(list(id)).search(start), { initial });
    if (status === 'live') expectTypeOf(value).toEqualTypeOf<string[]>();
    restarts.push(restart);
    return shown(`[${id}/${start} ${status} ${value?.join() ?? ''}]`);
  };
  return {
    ...node,
    list,
    restarts,
    Search,
    client,
    sockets,
    room,
    element,
    renders,
    shown,
    Lines,
    render: (what: ReactNode) => (root ??= createRoot(element as never)).render(strict(what)),
    shows: (text: string) => vi.waitFor(() => expect(element.textContent).toBe(text), waitOptions),
  };
}

test('in StrictMode, useStream opens one socket and one stream, and reduces each value once', async () => {
  const { render, shows, Lines, room, sockets, controls, keys } = await page();
  await room('other').ask.say('a');
  render(h(Lines, { id: 'lobby' }));
  await shows('lobby@0 live a');
  render(h(Lines, { id: 'lobby' }));
  await room('other').ask.say('b');
  await room('lobby').ask.say('c');
  await shows('lobby@0 live a,b,c');
  expect([sockets.length, controls.signals.length, keys.filter((key) => key === 'lobby').length]).toEqual([
    1, 1, 2,
  ]);
  render(null);
  await vi.waitFor(() => expect(controls.signals[0]?.aborted).toBe(true), waitOptions);
});

test('useStream never renders the values or the error of earlier arguments', async () => {
  const { render, shows, Lines, room, renders } = await page();
  for (const text of 'ab') await room('x').ask.say(text);
  const steps = [
    [{ id: 'x' }, 'x@0 live a,b'],
    [{ id: 'x', after: 1 }, 'x@1 live b'],
    [{ id: 'private' }, 'private@0 failed ACTOR_FORBIDDEN'],
    [{ id: 'x' }, 'x@0 live a,b'],
    [{}, 'undefined@0 idle '],
  ] as const;
  for (const [props, text] of steps) {
    render(h(Lines, props));
    await shows(text);
  }
  const allowed = [
    ...steps.map(([, text]) => text),
    'x@0 live a',
    'x@0 pending ',
    'x@1 pending ',
    'private@0 pending ',
  ];
  expect(allowed).toEqual(expect.arrayContaining(renders));
  expect(renders[renders.lastIndexOf('private@0 failed ACTOR_FORBIDDEN') + 1]).toBe('x@0 pending ');
});

test('a hidden component closes its stream, and has no duplicate values when it is shown again', async () => {
  const { render, shows, Lines, room, controls } = await page();
  const show = (mode: 'visible' | 'hidden') => render(h(Activity, { mode, children: h(Lines, { id: 'x' }) }));
  await room('x').ask.say('a');
  show('visible');
  await shows('x@0 live a');
  show('hidden');
  await vi.waitFor(() => expect(controls.signals[0]?.aborted).toBe(true), waitOptions);
  await room('x').ask.say('b');
  show('visible');
  await shows('x@0 live a,b');
});

test('useStream keeps the last value after the stream fails or ends, and restart() reopens it', async () => {
  const { render, shows } = await page();
  let opened = 0;
  let live: Live<number | undefined> | undefined;
  async function* numbers(last: number) {
    yield* [0, last];
    if (last === 2) throw new Error('broke');
  }
  const open = () => {
    if (++opened === 1) throw new Error('did not open');
    return numbers(opened);
  };
  render(h(() => ((live = useStream(open, [])), `${live.status} ${live.value} ${String(live.error)}`)));
  for (const text of ['failed undefined Error: did not open', 'failed 2 Error: broke', 'ended 3 undefined']) {
    await shows(text);
    live?.restart();
  }
});

test('a reducer that throws ends the stream with its error', async () => {
  const { render, shows, room, controls } = await page();
  await room('x').ask.say('not JSON');
  const reducer = { initial: 0, reduce: (_: number, { text }: Line) => JSON.parse(text) as number };
  render(h(() => (useStream(() => room('x').stream.lines({ after: 0 }), [], reducer).error as Error)?.name));
  await shows('SyntaxError');
  await vi.waitFor(() => expect(controls.signals[0]?.aborted).toBe(true), waitOptions);
});

test('useTopic returns the latest value, calls the current listener once per value, and resubscribes when the name changes', async () => {
  const { render, shows, client, cluster, shown, renders, room } = await page();
  const received: string[] = [];
  const Price = ({ name, label }: { name: string; label: string }) => {
    const { status, value } = useTopic<typeof prices>(client, name, ({ cents }) =>
      received.push(label + cents),
    );
    expectTypeOf(value?.cents).toEqualTypeOf<number | undefined>();
    return shown(`${label} ${status} ${value?.cents} ${useStatus(client)}`);
  };
  render(h(Price, { name: 'prices', label: 'a' }));
  await shows('a pending undefined open');
  // Calls start in order, so the subscription is active once this ask returns.
  await room('x').ask.history();
  for (const cents of [1, 2]) cluster.publish(prices, { cents });
  await shows('a live 2 open');
  render(h(Price, { name: 'prices', label: 'b' }));
  await shows('b live 2 open');
  await room('x').ask.history();
  cluster.publish(prices, { cents: 3 });
  await shows('b live 3 open');
  expect(received).toEqual(['a1', 'a2', 'b3']);
  render(h(Price, { name: 'prices/private', label: 'c' }));
  await shows('c failed undefined open');
  expect(renders).not.toContain('c live 3 open');
  await client.close();
  await shows('c failed undefined closed');
});

test('useTopic reports isReady and counts gaps separately for each topic', async () => {
  const { render, shows, client, cluster, shown, renders } = await page();
  const Price = ({ name }: { name: string }) => {
    const { isReady, gaps } = useTopic<typeof prices>(client, name);
    return shown(`${name} ${isReady} ${gaps}`);
  };
  render(h(Price, { name: 'prices' }));
  await shows('prices true 0');
  cluster.publish(prices, { cents: 'free' } as never);
  await shows('prices true 1');
  render(h(Price, { name: 'prices/pens' }));
  await shows('prices/pens true 0');
  expect(renders).toContain('prices/pens false 0');
});

test('server rendering opens no socket, and hydration matches even if the client is already connected', async () => {
  const { shows, client, Lines, room, element, sockets } = await page();
  const Rest = () => ` ${useTopic(client, 'prices').status} ${useStatus(client)}`;
  const app = strict(h('p', null, h(Lines, { id: 'x' }), h(Rest)));
  element.innerHTML = renderToString(app);
  await shows('x@0 pending  pending idle');
  await new Promise(setImmediate);
  expect([sockets.length, client.status]).toEqual([0, 'idle']);
  await room('x').ask.say('a');
  const onRecoverableError = vi.fn();
  const root = hydrateRoot(element as never, app, { onRecoverableError });
  onTestFinished(() => root.unmount());
  await shows('x@0 live a pending open');
  expect(onRecoverableError).not.toHaveBeenCalled();
});

test('in StrictMode, components that use the same view share one watch, which ends with the last of them', async () => {
  const { render, shows, Search, list, web, renders } = await page();
  const searches = (count: number) => Array.from({ length: count }, (_, key) => h(Search, { key, id: 'a' }));
  render(searches(2));
  await shows('[a/ live ][a/ live ]');
  await list('a').ask.add('pen');
  await shows('[a/ live pen][a/ live pen]');
  renders.length = 0;
  render(searches(3));
  await shows('[a/ live pen]'.repeat(3));
  expect(new Set(renders)).toEqual(new Set(['[a/ live pen]']));
  expect(web.inspect()).toMatchObject({ watches: 1 });
  render(null);
  await vi.waitFor(() => expect(web.inspect()).toMatchObject({ watches: 0 }), waitOptions);
});

test('useView never renders the value of an earlier actor or earlier parameters', async () => {
  const { render, shows, Search, list, renders, web } = await page();
  for (const text of ['pen', 'ink']) await list('a').ask.add(text);
  const steps = [
    [{ id: 'a', start: 'p' }, '[a/p live pen]'],
    [{ id: 'a', start: 'i' }, '[a/i live ink]'],
    [{ id: 'b', start: 'i' }, '[b/i live ]'],
    [{}, '[undefined/ pending ]'],
  ] as const;
  for (const [props, text] of steps) {
    render(h(Search, props));
    await shows(text);
  }
  const withValues = renders.filter((text) => !text.endsWith(' pending ]'));
  expect([...new Set(withValues)]).toEqual(steps.slice(0, 3).map(([, text]) => text));
  await vi.waitFor(() => expect(web.inspect()).toMatchObject({ watches: 0 }), waitOptions);
});

test('restart() watches a failed view again', async () => {
  const { render, shows, Search, restarts, deniedKeys } = await page();
  render(h(Search, { id: 'private' }));
  await shows('[private/ failed ]');
  deniedKeys.clear();
  restarts.at(-1)?.();
  await shows('[private/ live ]');
});

test('useView is pending and opens no socket during server rendering, and hydrates without a mismatch', async () => {
  const { Search, element, shows, sockets } = await page();
  const app = strict(h(Search, { id: 'a' }));
  element.innerHTML = renderToString(app);
  expect([element.textContent, sockets]).toEqual(['[a/ pending ]', []]);
  const onRecoverableError = vi.fn<() => void>();
  const root = hydrateRoot(element as never, app, { onRecoverableError });
  onTestFinished(() => root.unmount());
  await shows('[a/ live ]');
  expect(onRecoverableError).not.toHaveBeenCalled();
});

test('useView renders its initial value as stale on the server, and keeps it until the watch has a value', async () => {
  const { Search, element, shows, sockets, renders } = await page();
  const app = strict([
    h(Search, { key: 1, id: 'a', initial: ['pen'] }),
    h(Search, { key: 2, id: 'private', initial: ['ink'] }),
  ]);
  element.innerHTML = renderToString(app);
  expect([element.textContent, sockets]).toEqual(['[a/ stale pen][private/ stale ink]', []]);
  const onRecoverableError = vi.fn<() => void>();
  const root = hydrateRoot(element as never, app, { onRecoverableError });
  onTestFinished(() => root.unmount());
  await shows('[a/ live ][private/ failed ink]');
  expect(renders.join()).not.toContain('pending');
  expect(onRecoverableError).not.toHaveBeenCalled();
});

test('useView does not show the initial value of one view for another', async () => {
  const { Search, render, shows } = await page();
  const initial = ['pen'];
  render(h(Search, { id: 'a', initial }));
  await shows('[a/ live ]');
  render(h(Search, { id: 'private', initial }));
  await shows('[private/ failed ]');
});
