// Runs the production commands in the README of a built application and in the manual's page on backups, on free
// ports and with an empty data directory.

import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../../tools/testing/free-port.mjs';
import { read } from '../../../tools/workspace.ts';
import { commandFile, parseVariables, type Variables } from './containers.int.ts';
import type { GeneratedApps, RunningApp } from './generated-apps.int.ts';
import { untilReady } from './shopping.int.ts';

export class Readme {
  readonly folder: string;
  /** The variables in `.env`. */
  readonly secrets: Variables;
  readonly #apps: GeneratedApps;
  readonly #text: string;
  /** The variables of each node in the example for one machine. */
  readonly #nodes: readonly Variables[];

  static async open(apps: GeneratedApps, name: string): Promise<Readme> {
    const folder = apps.folderOf(name);
    rmSync(join(folder, 'data'), { recursive: true, force: true });
    return new Readme(apps, folder, await freePorts(9));
  }

  private constructor(apps: GeneratedApps, folder: string, free: readonly number[]) {
    this.folder = folder;
    this.secrets = parseVariables(readFileSync(join(folder, '.env'), 'utf8'));
    this.#apps = apps;
    this.#text = readFileSync(join(folder, 'README.md'), 'utf8') + read('docs/operations/backups.md');
    const example = /on one machine[^`]*```sh([^`]*)/.exec(this.#text)?.[1] ?? '';
    const ports = [...new Set(example.match(/\d{4}/g))];
    const lines = example.replaceAll(/\d{4}/g, (port) => `${free[ports.indexOf(port)]}`).split('\n');
    const exported = lines.filter((line) => line.startsWith('export ')).join(' ');
    this.#nodes = lines
      .filter((line) => line.endsWith(' node dist/main.js &'))
      .map((line) => parseVariables(`${exported} ${line}`));
  }

  /** Starts the nodes with the given indexes, and waits until they are ready. */
  startNodes(...indexes: readonly number[]): Promise<readonly RunningApp[]> {
    return Promise.all(indexes.map((index) => this.startNode(index)));
  }

  async startNode(index: number, changes: Variables = {}): Promise<RunningApp> {
    const image = { file: 'dist/main.js', cwd: this.folder, env: {} };
    const node = await this.#apps.start(image, { ...this.#nodes[index], ...changes });
    await untilReady(node);
    return node;
  }

  /**
   * Runs the first `npx @actor/serve` command that starts with the prefix. Rejects if it fails. A word of
   * the command that names one of `changes`, such as `ORDER_ID`, is replaced by its value.
   */
  async run(prefix: string, changes: Variables = {}): Promise<string> {
    const commands = this.#text.match(/(?<=npx @actor\/serve )[^`\n]+/g) ?? [];
    const command = commands.find((one) => one.startsWith(prefix));
    if (command === undefined) throw new Error(`The README has no command "${prefix}".`);
    const args = command.split(' ').map((word) => changes[word] ?? word);
    const env = { ADMIN_PORT: this.#nodes[0]?.['ADMIN_PORT'], ...changes };
    const program = this.#apps.launch({ file: commandFile(this.folder), cwd: this.folder, env }, ...args);
    const [code] = (await once(program.process, 'close')) as [number];
    if (code !== 0) throw new Error(program.output);
    return program.output;
  }
}
