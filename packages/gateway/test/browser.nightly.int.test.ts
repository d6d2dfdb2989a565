// Tests behaviour that needs a real browser: which cookies it sends, which responses a page may read, and how
// it treats background tabs. The pages load the built client through an import map.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { withHeaders } from '@actor/core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { hasChromium, launch } from '../../ops/test/chromium.int.ts';
import { faultyProxy, type FaultyProxyOptions } from './faulty-proxy.int.ts';
import { startGateway, startListGateway } from './gateway-server.int.ts';

const imports = {
  '@actor/client': '/client/dist/index.js',
  '@actor/core': '/core/dist/contract/index.js',
  '@actor/core/internal': '/core/dist/internal/browser.js',
  '@actor/core/plugin': '/core/dist/plugin/browser.js',
};

/**
 * Returns a request handler that serves one page with the client and the script, and sets a cookie for the
 * user Ada.
 */
const siteWith =
  (script = ''): RequestListener =>
  ({ url = '' }, response) => {
    if (/^\/(client|core)\/dist\/[\w/-]+\.js$/.test(url)) {
      response.setHeader('content-type', 'text/javascript');
      return response.end(readFileSync(new URL(`../..${url}`, import.meta.url)));
    }
    response.setHeader('set-cookie', 'user=ada; HttpOnly; SameSite=Strict');
    return response.setHeader('content-type', 'text/html').end(`
      <script type="importmap">${JSON.stringify({ imports })}</script>
      <script type="module">import { connect } from '@actor/client'; window.connect = connect; ${script}</script>`);
  };

/**
 * Serves the page on another origin of the same site, from which the browser also sends the gateway's
 * cookies.
 */
async function otherPort(): Promise<string> {
  const server = createServer(siteWith());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Returns the URL of the same page on another site. To a browser, `localhost` and `127.0.0.1` are unrelated. */
const otherSite = async (): Promise<string> => (await otherPort()).replace('127.0.0.1', 'localhost');

async function proxyTo(target: () => string, options?: FaultyProxyOptions) {
  const proxy = await faultyProxy(target, options);
  onTestFinished(() => proxy.close());
  return proxy;
}

const until = (check: () => unknown) => vi.waitFor(check, { timeout: 50_000, interval: 20 });

describe.skipIf(!hasChromium)('in Chromium', () => {
  let browser: Awaited<ReturnType<typeof launch>>;
  beforeAll(async () => void (browser = await launch()));
  afterAll(() => browser.close());

  async function visit(origin: string) {
    const page = await browser.newPage();
    onTestFinished(() => page.close());
    page.setDefaultTimeout(60_000);
    await page.goto(origin);
    const post = (url: string, more: object) =>
      `fetch('${url}/call/room/me?key=lobby', ${JSON.stringify({ method: 'POST', credentials: 'include', ...more })})`;
    return {
      page,
      /** Returns the user that the gateway authenticates from this page's cookies over a WebSocket. */
      bySocket: (url: string) =>
        page.evaluate(`(async () => {
          const client = connect({ url: '${url}', askTimeoutMs: 50000 });
          return client.ref('room', 'lobby').ask.me().catch((error) => error.code).finally(() => client.close());
        })()`),
      byFetch: (url: string, more: object = {}) =>
        page.evaluate(`${post(url, more)}.then((r) => (r.ok ? r.json() : r.status), (error) => error.name)`),
      /** Returns the first value of an EventSource, or `closed` if the browser gives up. */
      byEventSource: (url: string) =>
        page.evaluate(`new Promise((resolve) => {
          const source = new EventSource('${url}', { withCredentials: true });
          source.onmessage = ({ data }) => (source.close(), resolve(JSON.parse(data)));
          source.onerror = () => source.readyState === EventSource.CLOSED && resolve('closed');
        })`),
      socketOpens: (url: string) =>
        page.evaluate(`new Promise((resolve) => Object.assign(new WebSocket('${url}', 'actor.v1'), {
          onopen: () => resolve(true), onerror: () => resolve(false) }))`),
    };
  }

  const ada = { name: 'ada' };
  /** Request options that make the browser send a CORS preflight. */
  const withPreflight = { headers: { 'content-type': 'application/json', authorization: 'Bearer bob' } };

  test('a same-origin page is authenticated by its cookie, and rejected without one', async () => {
    const { origin } = await startGateway({}, siteWith());
    const { page, bySocket, byFetch } = await visit((await proxyTo(() => origin)).origin);
    expect([await bySocket('/actors'), await byFetch('/actors')]).toEqual([ada, ada]);
    await page.context().clearCookies();
    expect([await bySocket('/actors'), await byFetch('/actors')]).toEqual(['ACTOR_UNAUTHENTICATED', 401]);
  });

  test('a page from an allowed origin can call with a cookie or a token, and can read error responses', async () => {
    const listed = await otherPort();
    const { url } = await startGateway({ origins: [listed] });
    const { bySocket, byFetch } = await visit(listed);
    expect([await bySocket(url), await byFetch(url)]).toEqual([ada, ada]);
    expect(await byFetch(url, withPreflight)).toEqual({ name: 'bob' });
    expect(await byFetch(url, { credentials: 'omit' })).toBe(401);
  });

  test('scripts and forms from another port are rejected, although the browser sends the cookie', async () => {
    const authenticate = vi.fn(() => ({ subject: 'ada' }));
    const { url, keys } = await startGateway({ authenticate });
    const { page, socketOpens, byFetch } = await visit(await otherPort());
    expect(await socketOpens(url)).toBe(false);
    expect([await byFetch(url), await byFetch(url, withPreflight)]).toEqual(['TypeError', 'TypeError']);
    // The browser sends a no-cors request without a preflight, and hides the response.
    expect(await byFetch(url, { mode: 'no-cors' })).toBe(0);

    const home = page.url();
    // With the no-referrer policy, the browser sends `Origin: null`.
    for (const policy of ['origin', 'no-referrer']) {
      await page.goto(home);
      await page.setContent(`<meta name="referrer" content="${policy}">
        <form method="post" enctype="text/plain" action="${url}/call/room/post?key=lobby">
        <input name='"a' value='b"'><button>Win</button></form>`);
      const [response] = await Promise.all([page.waitForResponse(/actors/), page.click('button')]);
      expect(response.status()).toBe(403);
      expect(await response.request().allHeaders()).toMatchObject({
        cookie: 'user=ada',
        origin: policy === 'origin' ? new URL(home).origin : 'null',
      });
    }
    expect(authenticate).not.toHaveBeenCalled();
    expect(keys).toEqual([]);
  });

  /** Starts a gateway with one item of Ada, and signs her in with a cookie that other sites can send too. */
  async function signedIn(origins: string[] = []) {
    const node = await startListGateway({ origins });
    await withHeaders(node.lists.get('a'), { subject: 'ada' }).ask.add('pen');
    const visitor = await visit(node.origin);
    const cookie = { name: 'user', value: 'ada', domain: '127.0.0.1', path: '/', secure: true } as const;
    // Chromium may block third-party cookies, but it sends a partitioned one from the site that it names.
    await visitor.page.context().addCookies([
      { ...cookie, sameSite: 'None' },
      { ...cookie, sameSite: 'None', partitionKey: 'http://localhost' },
    ]);
    const requests: IncomingMessage[] = [];
    const responses: ServerResponse[] = [];
    const emit = node.server.emit.bind(node.server);
    vi.spyOn(node.server, 'emit').mockImplementation((event: string, ...args: unknown[]) => {
      const [request, response] = args as [IncomingMessage, ServerResponse];
      if (event === 'request' && request.url?.startsWith('/actors')) {
        requests.push(request);
        responses.push(response);
      }
      return emit(event, ...args);
    });
    /** Runs a script in the page, and returns what the gateway received and answered. */
    const exchange = async (script: string) => {
      const count = requests.length;
      await visitor.page.evaluate(`void (${script})`);
      await until(() => expect(responses[count]?.headersSent).toBe(true));
      const { cookie: sent, origin, 'sec-fetch-site': site } = requests[count]?.headers ?? {};
      return { site, origin, cookie: sent, status: responses[count]?.statusCode };
    };
    return { ...node, ...visitor, exchange, view: `${node.url}/stream/list/mine?key=a` };
  }

  test('an EventSource is authenticated by its cookie on the same origin and on an allowed one', async () => {
    const listed = await otherSite();
    const { page, view, byEventSource, exchange } = await signedIn([listed]);
    expect(await byEventSource(view)).toEqual(['pen']);
    const own = { site: 'same-origin', origin: undefined, cookie: 'user=ada' };
    expect(await exchange(`new EventSource('${view}')`)).toEqual({ ...own, status: 200 });
    expect(await exchange(`new Image().src = '${view}'`)).toEqual({ ...own, status: 401 });
    expect(await exchange(`location.href = '${view}'`)).toEqual({ ...own, status: 401 });
    await page.waitForURL(view);
    await page.goto(listed);
    expect(await byEventSource(view)).toEqual(['pen']);
  });

  test.each([
    ['cross-site', otherSite],
    ['same-site', otherPort],
  ])('a %s page cannot open a view, although the browser sends the cookie', async (site, serve) => {
    const { page, view, byEventSource, exchange, web } = await signedIn();
    const foreign = await serve();
    await page.goto(foreign);
    expect(await byEventSource(view)).toBe('closed');
    const rejected = { site, cookie: 'user=ada', status: 403 };
    expect(await exchange(`new EventSource('${view}', { withCredentials: true })`)).toEqual({
      ...rejected,
      origin: foreign,
    });
    for (const script of [
      `fetch('${view}', { mode: 'no-cors', credentials: 'include' })`,
      `new Image().src = '${view}'`,
      `document.body.append(Object.assign(document.createElement('iframe'), { src: '${view}' }))`,
      `location.href = '${view}'`,
    ])
      expect([script, await exchange(script)]).toEqual([script, { ...rejected, origin: undefined }]);
    expect(web.inspect()).toMatchObject({ watches: 0 });
  });

  test('an EventSource reconnects after a lost connection and after a retryable failure', async () => {
    let failures = 0;
    const authenticate = () => {
      if (failures-- > 0) throw new Error('The user database is unavailable.');
      return { subject: 'ada' };
    };
    const { origin, lists, server } = await startListGateway({ authenticate }, siteWith());
    const { page } = await visit(origin);
    await page.evaluate(
      `void (new EventSource('/actors/stream/list/texts?key=a').onmessage = ({ data }) => (window.shown = data))`,
    );
    await until(async () => expect(await page.evaluate('window.shown')).toBe('[]'));
    failures = 1;
    server.closeAllConnections();
    await lists.get('a').ask.add('pen');
    await until(async () => expect(await page.evaluate('window.shown')).toBe('["pen"]'));
    expect(failures).toBeLessThan(0);
  });

  test('behind a proxy that rewrites Host, a page is rejected and the log explains the fix', async () => {
    let behind = await startGateway({}, siteWith());
    const proxy = await proxyTo(() => behind.origin, { host: 'backend:8080' });
    const { socketOpens, bySocket, byFetch } = await visit(proxy.origin);
    expect([await socketOpens('/actors'), await byFetch('/actors')]).toEqual([false, 403]);
    expect(behind.log).toContainEqual({
      fields: expect.objectContaining({ origin: proxy.origin, host: 'backend:8080' }),
      text: expect.stringContaining('a proxy rewrites Host, add it to the origins option'),
    });

    behind = await startGateway({ origins: [proxy.origin] });
    proxy.cut();
    expect([await bySocket('/actors'), await byFetch('/actors')]).toEqual([ada, ada]);
  });

  test('the client leaves the status `open` when the page goes offline, and reconnects when it is back online', async () => {
    const script = `
      window.client = connect({ url: '/actors', askTimeoutMs: 50000 });
      window.seen = '';
      client.onStatus((status) => (seen += status + ': ' + client.lastError?.message + '\\n'));`;
    const { origin } = await startGateway({}, siteWith(script));
    const { page } = await visit(origin);
    const me = () => page.evaluate("client.ref('room', 'lobby').ask.me()");
    await me();
    await page.context().setOffline(true);
    await until(async () => expect(await page.evaluate('seen')).toMatch(/connecting: .*device is offline/));
    await page.context().setOffline(false);
    expect(await me()).toEqual(ada);
  });

  test('a frozen tab keeps its session, and resumes its stream after waking even if its token has expired', async () => {
    // The page posts a message when it wakes, and for each of Ada's lines that it reads.
    const script = `
      const room = connect({ url: '/actors', token: () => String(Date.now()) }).ref('room', 'lobby');
      const say = (text) => room.reliable.tell.post(text);
      document.addEventListener('resume', () => say('woke, ' + document.visibilityState));
      document.addEventListener('freeze', () => navigator.sendBeacon('/frozen'));
      const resume = (last) => ({ after: last?.id ?? 0 });
      for await (const { by, text } of room.stream.lines(resume(), { resume }))
        if (by === 'ada') await say('read ' + text);`;
    const tokens = new Set<string>();
    let lifeMs = 3_600_000;
    const site = siteWith(script);
    let freezes = 0;
    const { origin, controls, client } = await startGateway(
      {
        resumeMs: 200,
        beatMs: 2_000,
        authenticate({ token = '' }) {
          if (token === 'ada') return { subject: token };
          // Each token is valid only once, so the page must fetch a new one for every connection.
          const isNew = !tokens.has(token);
          tokens.add(token);
          return isNew && { subject: 'tab', expiresAtMs: Date.now() + lifeMs };
        },
      },
      (request, response) => ((freezes += Number(request.url === '/frozen')), site(request, response)),
    );
    const proxy = await proxyTo(() => origin);
    const turn = await backgroundTab(proxy.origin);
    const room = client().ref('room', 'lobby').ask as Record<'say', (text: string) => Promise<unknown>>;
    const said = () => controls.lines.filter(({ by }) => by === 'tab').map(({ text }) => text);
    const freeze = async (times: number) => (await turn('frozen'), until(() => expect(freezes).toBe(times)));
    await room.say('one');
    await until(() => expect(said()).toEqual(['read one']));

    await freeze(1);
    await room.say('two');
    // Wait for two ping intervals, after which an unanswered ping would have closed the connection.
    await controls.pause(4_200);
    expect(said()).toHaveLength(1);
    expect(controls.signals.at(-1)?.aborted).toBe(false);
    await turn('active');
    await until(() => expect(said()).toEqual(['read one', 'woke, hidden', 'read two']));

    lifeMs = 1_500;
    proxy.cut();
    await room.say('three');
    await until(() => expect(said()[3]).toBe('read three'));
    await freeze(2);
    await until(() => expect(controls.signals.every(({ aborted }) => aborted)).toBe(true));
    lifeMs = 3_600_000;
    await room.say('four');
    await turn('active');
    await until(() => expect(said().slice(4).sort()).toEqual(['read four', 'woke, hidden']));
  });

  /**
   * Opens a tab through the DevTools protocol. Playwright keeps its own pages visible, and a visible page
   * can't be frozen.
   */
  async function backgroundTab(url: string) {
    const cdp = await browser.newBrowserCDPSession();
    const { targetId } = await cdp.send('Target.createTarget', { url });
    onTestFinished(async () => void (await cdp.send('Target.closeTarget', { targetId })));
    const { sessionId } = await cdp.send('Target.attachToTarget', { targetId, flatten: false });
    return async (state: 'frozen' | 'active'): Promise<void> => {
      const message = JSON.stringify({ id: 1, method: 'Page.setWebLifecycleState', params: { state } });
      await cdp.send('Target.sendMessageToTarget', { sessionId, message });
    };
  }
});
