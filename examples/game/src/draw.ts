// Draws the views with the page's templates. Names are only ever set as text, so they can't inject markup.

import type { Match, Scene } from './protocol.ts';
import type { Point } from './world.ts';

const find = (selector: string, parent: ParentNode = document) =>
  parent.querySelector(selector) as HTMLElement;
const colorOf = (seat: number) => `hsl(${(330 + seat * 285) % 360} 95% 70%)`;
const secondsUntil = (timeMs: number) => Math.max(0, Math.ceil((timeMs - Date.now()) / 1_000));

/** Gives the parent one copy of a template for each item. Elements are reused, so that CSS can animate them. */
function drawList<T>(
  parent: Element,
  template: string,
  items: readonly T[],
  drawItem: (element: HTMLElement, item: T, index: number) => void,
): void {
  const { content } = find('template') as HTMLTemplateElement;
  while (parent.children.length > items.length) parent.lastElementChild?.remove();
  while (parent.children.length < items.length) parent.append(find(template, content).cloneNode(true));
  for (const [index, item] of items.entries()) drawItem(parent.children[index] as HTMLElement, item, index);
}

function place(element: HTMLElement, { x, y }: Point): void {
  element.style.transform = `translate(${x}px, ${y}px)`;
}

export function toWorld({ clientX, clientY }: PointerEvent): Point {
  const matrix = document.querySelector('svg')?.getScreenCTM()?.inverse();
  const { x, y } = new DOMPoint(clientX, clientY).matrixTransform(matrix);
  return { x: Math.round(x), y: Math.round(y) };
}

export function drawWorld({ tick, stars, comets }: Scene, ownName: string): void {
  find('svg').dataset['tick'] = `${tick}`;
  drawList(find('#stars'), '.star', stars, place);
  drawList(find('#comets'), '.comet', comets, (element, { name, at, tail }, seat) => {
    element.style.color = colorOf(seat);
    element.classList.toggle('own', name === ownName);
    find('text', element).textContent = name;
    place(find('.head', element), at);
    drawList(find('.tail', element), '.star', tail, place);
  });
}

export function drawMatch({ seats, endsAtMs, lastWinner }: Match, ownName: string): void {
  find('#clock').textContent = `${secondsUntil(endsAtMs)}`;
  find('#winner').textContent = lastWinner && `${lastWinner} won the last match.`;
  find('#waiting').hidden = seats.some(({ name }) => name === ownName);
  drawList(find('ul'), 'li', seats, (element, { name, score, leavesAtMs }, seat) => {
    Object.assign(element.style, { color: colorOf(seat), order: -score });
    element.classList.toggle('own', name === ownName);
    find('span', element).textContent = name;
    find('small', element).textContent = leavesAtMs === null ? '' : `${secondsUntil(leavesAtMs)} s to return`;
    find('strong', element).textContent = `${score}`;
  });
}

export function drawStatus(text: string): void {
  find('output').textContent = text;
}
