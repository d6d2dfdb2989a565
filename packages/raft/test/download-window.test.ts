import { expect, test } from 'vitest';
import { DownloadWindow } from '../src/snapshot/download-window.ts';

const timeoutMs = 5_000;

test('the download window grows while responses are fast and shrinks when they are slow', () => {
  const window = new DownloadWindow(timeoutMs);
  const after = (tookMs: number): number => {
    window.onResponse(tookMs);
    return window.allowedRequests;
  };
  expect([10, 10, 10, 10, 10].map(after)).toEqual([2, 3, 4, 4, 4]);
  expect([300, 600, 600, 300, 10].map(after)).toEqual([4, 3, 2, 2, 3]);
  expect([600, 600, 600].map(after)).toEqual([2, 1, 1]);
});

test('a timeout doubles the request timeout up to a minute, and concurrent timeouts count once', () => {
  const window = new DownloadWindow(timeoutMs);
  window.onResponse(10);
  for (let n = 0; n < 3; n += 1) window.onTimeout(5_000);
  expect([window.allowedRequests, window.timeoutMs]).toEqual([1, 10_000]);
  for (let n = 0; n < 5; n += 1) window.onTimeout(window.timeoutMs);
  expect(window.timeoutMs).toBe(60_000);
});
