import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { afterEach, expect, test } from 'vitest';
import { freePort } from '../../../tools/testing/free-port.mjs';

const main = fileURLToPath(new URL('../dist/main.js', import.meta.url));
const running: ChildProcess[] = [];
afterEach(() => running.splice(0).forEach((process) => process.kill('SIGKILL')));

class Person {
  readonly process: ChildProcess;
  output = '';

  constructor(...args: readonly string[]) {
    this.process = spawn(process.execPath, [main, ...args], { stdio: ['pipe', 'pipe', 'inherit'] });
    this.process.stdout?.on('data', (chunk: Buffer) => void (this.output += chunk.toString()));
    running.push(this.process);
  }

  async sees(text: string): Promise<void> {
    while (!this.output.includes(text)) await once(this.process.stdout as NodeJS.ReadableStream, 'data');
  }
}

test('each process sees joins, status updates, graceful leaves and crashes of the others', async () => {
  const first = String(await freePort());
  const ada = new Person('ada', first);
  const bob = new Person('bob', '0', first);
  const eve = new Person('eve', '0', first);
  await Promise.all([ada.sees('bob joined'), ada.sees('eve joined'), bob.sees('eve joined')]);
  bob.process.stdin?.write('reading\n');
  await Promise.all([ada.sees('bob: reading'), eve.sees('bob: reading')]);
  bob.process.stdin?.end();
  await ada.sees('bob has left');
  expect((await once(bob.process, 'exit'))[0]).toBe(0);
  eve.process.kill('SIGKILL');
  await ada.sees('eve is unreachable');
  expect(ada.output).not.toContain('bob is unreachable');
  ada.process.kill('SIGTERM');
  expect((await once(ada.process, 'exit'))[0]).toBe(0);
});
