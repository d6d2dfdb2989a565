import { expect, test } from 'vitest';
import { ListenerList } from '../../src/plugin/listener-list.ts';

test('a listener that throws is reported, and the other listeners are still called', () => {
  const thrown: unknown[] = [];
  const listeners = new ListenerList<(text: string) => void>((error) => thrown.push(error));
  const received: string[] = [];
  const bug = new RangeError('a bug');
  listeners.add(() => {
    throw bug;
  });
  listeners.add((text) => received.push(text));
  listeners.notify((listener) => listener('news'));
  expect([received, thrown]).toEqual([['news'], [bug]]);
});

test('a listener can unsubscribe a later listener during a notification', () => {
  const listeners = new ListenerList<() => void>(() => {});
  const received: string[] = [];
  listeners.add(() => unsubscribe());
  const unsubscribe = listeners.add(() => received.push('late'));
  listeners.notify((listener) => listener());
  expect(received).toEqual([]);
});
