// Renders the list of problems at the top of the console.

import { reconcileChildren, createElement, setAttribute, setText } from './elements.ts';
import { inconclusiveVerdict, isAllClear, type Severity, type PanelId, severityIcons } from './finding.ts';
import { setLinkedText } from './linked-text.ts';
import { type ClusterReport, diffFindings, type TrackedFinding } from './report.ts';
import { formatDuration, pluralize } from './format.ts';

/** A severity icon, with a label for screen readers. */
export class SeverityIcon {
  readonly element: HTMLElement = createElement('span', { role: 'img', class: 'sign' });

  show(level: Severity | undefined): void {
    this.element.hidden = level === undefined;
    if (level === undefined) return;
    setAttribute(this.element, 'aria-label', level);
    setText(this.element, severityIcons[level]);
  }
}

class FindingView {
  readonly element: HTMLElement;
  readonly #icon = new SeverityIcon();
  readonly #text = createElement('strong');
  readonly #advice = createElement('span', { class: 'advice' });
  readonly #duration = createElement('span');
  readonly #link = createElement('a');

  constructor() {
    const line = createElement('span', {}, this.#text, ' ', this.#duration);
    this.element = createElement('li', {}, this.#icon.element, line, this.#advice, this.#link);
  }

  show(
    { level, text, advice = '', seenMs, includesDuration, panel, more, actors }: TrackedFinding,
    title: string,
  ): void {
    setAttribute(this.element, 'class', level);
    this.#icon.show(level);
    setLinkedText(this.#text, text, actors);
    setLinkedText(this.#advice, advice, actors);
    setText(
      this.#duration,
      seenMs >= 1_000 && includesDuration !== true ? `(for at least ${formatDuration(seenMs)})` : '',
    );
    setAttribute(this.#link, 'href', more?.href ?? `#${panel}`);
    setText(this.#link, more?.title ?? title);
  }
}

export class FindingsView {
  readonly #title: HTMLElement;
  readonly #list: Element;
  readonly #liveRegion: Element;
  #findingViews: ReadonlyMap<string, FindingView> = new Map();
  #staleVerdict = '';
  #announcedFindings: readonly TrackedFinding[] | undefined;

  /**
   * Creates the view from existing page elements.
   * @param liveRegion - An ARIA live region, which screen readers announce when it changes.
   */
  constructor(title: HTMLElement, list: Element, liveRegion: Element) {
    this.#title = title;
    this.#list = list;
    this.#liveRegion = liveRegion;
  }

  show(report: ClusterReport, titles: ReadonlyMap<PanelId, string>): void {
    const { findings } = report;
    const notes = findings.filter(({ level }) => level === 'note').length;
    const [isClear, problems] = [isAllClear(findings), pluralize(findings.length - notes, 'problem')];
    const counts = notes > 0 ? `${problems} and ${pluralize(notes, 'note')}` : problems;
    const verdict = isClear ? 'No problems found' : notes === findings.length ? inconclusiveVerdict : counts;
    setText(this.#title, verdict);
    this.#staleVerdict = isClear
      ? 'No problems'
      : notes === findings.length
        ? 'Incomplete checks'
        : 'Problems';
    setAttribute(this.#title, 'class', isClear ? 'fine' : undefined);
    this.#findingViews = new Map(
      findings.map(({ key }) => [key, this.#findingViews.get(key) ?? new FindingView()]),
    );
    for (const finding of findings)
      this.#findingViews.get(finding.key)?.show(finding, titles.get(finding.panel) ?? '');
    const hadFocus = this.#list.contains(document.activeElement);
    reconcileChildren(
      this.#list,
      [...this.#findingViews.values()].map((view) => view.element),
    );
    // If the list item that had the keyboard focus was removed, move the focus to the heading above the list.
    if (hadFocus && !this.#list.contains(document.activeElement)) this.#title.focus();
    this.#announceChanges(report);
  }

  /** Marks the findings as stale, because the node has stopped responding. */
  markStale(): void {
    setText(this.#title, `${this.#staleVerdict} at the last update`);
  }

  /**
   * Announces new and resolved findings to screen readers. A finding whose numbers merely changed is not
   * announced again.
   */
  #announceChanges(report: ClusterReport): void {
    const before = this.#announcedFindings;
    this.#announcedFindings = report.findings;
    const { added, gone } = diffFindings(report, before);
    const liveRegion = [...added, ...gone].map(({ text }) => text).join('. ');
    if (liveRegion !== '') setText(this.#liveRegion, liveRegion);
    else if (before === undefined) setText(this.#liveRegion, 'No problems found');
  }
}
