// The console's browser entry point. It polls its node for snapshots and renders them. This file and its
// imports are bundled by `script.ts`.

import { createElement, setAttribute, setText } from './elements.ts';
import { isAllClear, type PanelId } from './finding.ts';
import { FindingsView } from './findings-view.ts';
import { listOtherConsoles, type OtherConsole } from './other-consoles.ts';
import { buildReport, type ClusterReport } from './report.ts';
import type { Panel } from './panel.ts';
import { PanelView } from './panel-view.ts';
import { emptyPanelsSummary, layoutPanels } from './panels.ts';
import { parseRoute } from './route.ts';
import type { Snapshot } from './snapshot.ts';
import { computeTrends } from './trends.ts';
import { showTrends } from './trends-view.ts';
import { ConsoleSession } from './views/session.ts';
import { ViewRouter } from './views/view-router.ts';
import { formatDuration } from './format.ts';

const pollIntervalMs = 2_000;
/**
 * The timeout for fetching a cluster snapshot. It is longer than the time that the node spends waiting for
 * the other nodes' data.
 */
const pollTimeoutMs = 10_000;
const otherConsolesMax = 5;
const tokenRejectedMessage = 'The node rejected this token.';

/** Thrown when the node responds with an HTTP error status instead of a snapshot. */
class HttpStatusError extends Error {}

class ConsoleApp {
  readonly #statusLine = requireElement('status');
  readonly #offlineBanner = requireElement('alarm');
  readonly #tokenForm = requireElement('token');
  readonly #tokenInput = requireElement('token-input') as HTMLInputElement;
  readonly #panelColumns = requireElement('panels').children;
  readonly #liveRegion = requireElement('news');
  readonly #findingsView = new FindingsView(
    requireElement('verdict'),
    requireElement('findings'),
    this.#liveRegion,
  );
  readonly #panelViews = new Map<PanelId, PanelView>();
  readonly #session: ConsoleSession = new ConsoleSession({
    onSignIn: () => this.#promptForToken('', true),
    onToken: () => {
      this.#isSigningIn = true;
      this.#schedulePoll(0);
    },
    onChange: () => this.#viewRouter.followChange(),
  });
  readonly #viewRouter: ViewRouter = new ViewRouter(this.#session, {
    nav: requireElement('views'),
    now: requireElement('now'),
    others: requireElement('view'),
    jobs: requireElement('jobs'),
  });
  #report: ClusterReport | undefined;
  #otherConsoles: readonly OtherConsole[] = [];
  /** The time of the last response, or of the page load if there has been no response yet. */
  #lastResponseAt = new Date();
  #isOffline = false;
  #pollTimer: number | undefined;
  #isPolling = false;
  /** True until the node has accepted a new token. */
  #isSigningIn = false;
  #isAuthorized = false;

  start(): void {
    window.addEventListener('hashchange', () => {
      this.#navigate();
      // Move the focus explicitly, because the browser can't jump to an anchor in a view that was hidden.
      const targetId = parseRoute(location.hash) === undefined ? location.hash.slice(1) : 'view';
      document.getElementById(targetId)?.focus({ preventScroll: targetId === 'view' });
      if (location.hash.startsWith('#/')) window.scrollTo(0, 0);
    });
    this.#navigate();
    // A link to the current view loads it again.
    document.addEventListener('click', ({ target, ctrlKey, metaKey }) => {
      const isCurrent = target instanceof HTMLAnchorElement && target.href === location.href;
      if (isCurrent && !ctrlKey && !metaKey) this.#viewRouter.openCurrentView();
    });
    requireElement('sign-out').addEventListener('click', () => this.#session.signOut());
    requireElement('token-back').addEventListener('click', () => (this.#tokenForm.hidden = true));
    document.addEventListener('visibilitychange', () => this.#schedulePoll(0));
    this.#tokenForm.addEventListener('submit', (event) => {
      event.preventDefault();
      const token = this.#tokenInput.value.trim();
      this.#tokenInput.value = '';
      if (!isValidHeaderValue(token)) return this.#promptForToken(tokenRejectedMessage, this.#isAuthorized);
      setText(requireElement('token-refused'), 'Checking the token…');
      this.#session.signIn(token);
    });
    this.#schedulePoll(0);
  }

  #navigate(): void {
    // The link that `actor-ops dev` prints contains the console's access key. Store the key as the token, and
    // remove it from the address bar.
    const key = /^#key=([\w-]+)$/.exec(location.hash)?.[1];
    if (key !== undefined) {
      history.replaceState(null, '', location.pathname);
      this.#session.signIn(key);
    }
    this.#viewRouter.openCurrentView();
  }

  /** Schedules the next poll, unless the tab is hidden. */
  #schedulePoll(ms: number): void {
    window.clearTimeout(this.#pollTimer);
    if (!document.hidden) this.#pollTimer = window.setTimeout(() => void this.#poll(), ms);
  }

  async #poll(): Promise<void> {
    if (this.#isPolling) return;
    this.#isPolling = true;
    const { token, headers } = this.#session;
    try {
      const response = await fetch('cluster.json', {
        headers,
        signal: AbortSignal.timeout(pollTimeoutMs),
      });
      const body = await response.text();
      // The response says nothing about a token that was set during the request.
      if (token !== this.#session.token) return this.#schedulePoll(0);
      if (response.status === 401 || response.status === 403) {
        this.#session.forgetToken();
        return this.#promptForToken(
          response.status === 403 ? body : token === null ? '' : tokenRejectedMessage,
        );
      }
      if (!response.ok) throw new HttpStatusError(`HTTP status ${response.status}`);
      if (this.#isSigningIn) this.#viewRouter.openCurrentView();
      if (this.#isSigningIn || !this.#isAuthorized) this.#tokenForm.hidden = true;
      [this.#isSigningIn, this.#isAuthorized] = [false, true];
      requireElement('sign-out').hidden = token === null;
      this.#showSnapshot(JSON.parse(body) as Snapshot);
    } catch (error) {
      this.#showOffline(error);
    } finally {
      this.#isPolling = false;
    }
    this.#schedulePoll(pollIntervalMs);
  }

  #showSnapshot(snapshot: Snapshot): void {
    const { clusterName = 'Cluster', by = 'this node' } = snapshot;
    this.#report = buildReport(snapshot, this.#report);
    this.#otherConsoles = listOtherConsoles(snapshot, this.#otherConsoles);
    this.#lastResponseAt = new Date();
    this.#offlineBanner.hidden = true;
    setAttribute(document.body, 'class', undefined);
    const columns = layoutPanels(this.#report);
    const { findings } = this.#report;
    this.#findingsView.show(this.#report, new Map(columns.flat().map(({ id, title }) => [id, title])));
    for (const [index, column] of columns.entries())
      for (const panel of column) this.#showPanel(panel, this.#panelColumns[index]);
    setText(requireElement('empty-panels'), emptyPanelsSummary(columns.flat()));
    showTrends(requireElement('trends'), computeTrends(snapshot));
    if (this.#isOffline) setText(this.#liveRegion, 'The node is responding again');
    this.#isOffline = false;
    setText(requireElement('cluster'), clusterName);
    setText(this.#statusLine, `reported by ${by} at ${this.#lastResponseAt.toLocaleTimeString()}`);
    const problemCount = findings.filter(({ level }) => level !== 'note').length;
    this.#viewRouter.update(snapshot, problemCount);
    const sign = problemCount > 0 ? `✖ ${problemCount}` : isAllClear(findings) ? '✓' : '?';
    document.title = `${sign} ${clusterName}`;
  }

  #showPanel(panel: Panel, column: Element | undefined): void {
    const existingView = this.#panelViews.get(panel.id);
    const view = existingView ?? new PanelView(panel);
    view.show(panel);
    if (existingView !== undefined) return;
    this.#panelViews.set(panel.id, view);
    column?.append(view.element);
  }

  /** Shows that the node is not responding. The last snapshot stays on the page, marked as stale. */
  #showOffline(error: unknown): void {
    const { host } = window.location;
    const forMs = Date.now() - this.#lastResponseAt.getTime();
    const reason = error instanceof HttpStatusError ? ` (${error.message})` : '';
    const outageMessage = `${host} has not responded for ${formatDuration(forMs)}${reason}.`;
    const staleMessage = `The data below is from ${this.#lastResponseAt.toLocaleTimeString()} or earlier.`;
    const hasData = this.#report !== undefined && this.#tokenForm.hidden;
    setText(requireElement('outage'), hasData ? `${outageMessage} ${staleMessage}` : outageMessage);
    if (!this.#isOffline) this.#showOtherConsoles(hasData ? this.#otherConsoles : []);
    this.#offlineBanner.hidden = false;
    setAttribute(document.body, 'class', 'old');
    if (this.#report !== undefined) this.#findingsView.markStale();
    if (!this.#isOffline) setText(this.#liveRegion, `${host} is not responding`);
    this.#isOffline = true;
    document.title = `? ${this.#report?.snapshot.clusterName ?? host}`;
  }

  #showOtherConsoles(consoles: readonly OtherConsole[]): void {
    const entries = consoles
      .slice(0, otherConsolesMax)
      .map(({ nodeId, url, onlyOn }) =>
        createElement(
          'li',
          {},
          `${nodeId}: `,
          onlyOn === undefined ? createElement('a', { href: url }, url) : `${url} on ${onlyOn}`,
        ),
      );
    const title = entries.length > 0 ? ['Try the console of another node:'] : [];
    requireElement('other-consoles').replaceChildren(...title, createElement('ul', {}, ...entries));
  }

  /** Shows the sign-in form, and the style sheet hides all data. An authorized user may go back instead. */
  #promptForToken(reason: string, isAuthorized = false): void {
    this.#isAuthorized = isAuthorized;
    requireElement('token-back').hidden = !isAuthorized;
    this.#offlineBanner.hidden = true;
    if (!isAuthorized) document.title = 'Console';
    this.#tokenForm.hidden = false;
    setText(requireElement('token-refused'), reason);
    this.#tokenInput.focus();
  }
}

/** Returns true if an HTTP header can carry every character of the token. */
function isValidHeaderValue(token: string): boolean {
  return /^[\t\x20-\x7e\xa0-\xff]+$/.test(token);
}

function requireElement(id: string): HTMLElement {
  const found = document.getElementById(id);
  if (found === null) throw new Error(`The console page has no element with the id "${id}".`);
  return found;
}

new ConsoleApp().start();
