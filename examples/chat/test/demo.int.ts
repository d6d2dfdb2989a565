// Test helpers that start the built chat demo and open browser tabs, each behind its own fault-injecting
// proxy.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Browser } from 'playwright-core';
import { expect, vi } from 'vitest';
import { faultyProxy } from '../../../packages/gateway/test/faulty-proxy.int.ts';

const timeoutMs = 150_000;

export const until = <T>(check: () => T | Promise<T>): Promise<T> =>
  vi.waitFor(check, { timeout: timeoutMs, interval: 100 });

export type Demo = ReturnType<typeof startDemo>;

/** @param folder - The folder that has the demo's `dist` and `public`. */
export function startDemo(folder = fileURLToPath(new URL('..', import.meta.url)), env = {}) {
  const main = join(folder, 'dist/main.js');
  const scratch = mkdtempSync(join(tmpdir(), 'chat-test-'));
  // Use a separate process group, as a terminal does.
  const child = spawn(process.execPath, [main, '--port', '0'], {
    detached: true,
    stdio: ['ignore', 'pipe', 'inherit'],
    env: { ...process.env, ...env, TMPDIR: scratch },
  });
  const exited = once(child, 'exit');
  let output = '';
  child.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
  return {
    address: () => until(() => /The \w+ is at (\S+)/.exec(output)?.[1] ?? expect.unreachable(output)),
    /** Kills the current process of every node at once. The demo restarts them. */
    killAll() {
      const lines = output.matchAll(/^(node-\d) is .* process (\d+)/gm);
      for (const pid of new Map(Array.from(lines, ([, name, pid]) => [name, Number(pid)])).values())
        process.kill(pid, 'SIGKILL');
    },
    /** Simulates Ctrl+C. Resolves to the exit code and any leftover processes and files. */
    async interrupt() {
      if (child.exitCode === null && child.pid !== undefined) process.kill(-child.pid, 'SIGINT');
      const [exitCode] = await exited;
      const pids = [...output.matchAll(/process (\d+)/g)].map(([, pid]) => Number(pid));
      const left = { exitCode, started: new Set(pids).size, running: pids.filter(isRunning) };
      return { ...left, files: readdirSync(scratch) };
    },
    async remove() {
      await this.interrupt();
      rmSync(scratch, { recursive: true });
    },
  };
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

/** A page script that records each status and user count displayed, counts the removed lines, and records each text that replaced a text which it doesn't continue. */
const recorderScript = `
  window.seen = { statuses: [], counts: [], removed: 0, rewritten: [] };
  new MutationObserver((records) => {
    for (const { target, addedNodes, removedNodes } of records) {
      if (target.id === 'status') seen.statuses.push(target.dataset.status);
      if (target.id === 'count') seen.counts.push(addedNodes[0]?.textContent);
      if (target.id === 'lines') seen.removed += removedNodes.length;
      const [before, after] = [removedNodes[0]?.textContent ?? '', addedNodes[0]?.textContent ?? ''];
      if (target.className === 'text' && !after.startsWith(before)) seen.rewritten.push([before, after]);
    }
  }).observe(document, { childList: true, attributeFilter: ['data-status'], subtree: true });`;

export type Tab = Awaited<ReturnType<typeof openTab>>;

export async function openTab(browser: Browser, address: string, width: number) {
  const proxy = await faultyProxy(() => address);
  const page = await browser.newPage({ viewport: { width, height: 700 }, reducedMotion: 'reduce' });
  const errors: unknown[] = [];
  const sessions = new Set<string>();
  page.setDefaultTimeout(timeoutMs);
  page.on('pageerror', (error) => errors.push(error));
  page.on('websocket', (socket) =>
    socket.on('framereceived', ({ payload }) => {
      const [, id] = /^\{"welcome":"([^"]+)/.exec(String(payload)) ?? [];
      if (id !== undefined) sessions.add(id);
    }),
  );
  await page.addInitScript(recorderScript);
  await page.goto(proxy.origin);
  await page.waitForSelector('#people li');
  const read = <T>(expression: string) => page.evaluate<T>(expression);
  return {
    page,
    proxy,
    errors,
    sessions,
    seen: () =>
      read<{
        statuses: string[];
        counts: string[];
        removed: number;
        rewritten: string[][];
      }>('seen'),
    lines: () =>
      read<{ id: number; text: string; status: string; isBot: boolean }[]>(`
        [...document.querySelectorAll('#lines li')].map((li) => ({
          id: Number(li.dataset.id), text: li.querySelector('.text').textContent,
          status: li.dataset.status, isBot: li.classList.contains('bot') }))`),
    /** Submits a post. Resolves to false if the page rejected it because too many posts are pending. */
    say: (text: string) =>
      read<boolean>(`{
        const input = document.querySelector('#text');
        input.value = ${JSON.stringify(text)};
        input.form.requestSubmit();
        input.value === '' }`),
  };
}
