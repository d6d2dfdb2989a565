// Manages the processes, directory and database of one trial.
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { freePorts } from '../../../testing/free-port.mjs';
import { Child } from '../child.ts';
import { cacheDir } from '../on-disk.ts';
import { Server } from '../postgres/server.ts';
import type { Calls, MemberOptions, Store, TrialRequest } from './member.ts';

type Answer<K extends keyof Calls> = Promise<Awaited<ReturnType<Calls[K]>>>;

const pollIntervalMs = 250;
const waitMaxMs = 180_000;

/** Polls until the condition is true. An error counts as false. */
export async function waitUntil(what: string, condition: () => Promise<boolean> | boolean): Promise<void> {
  let cause: unknown;
  for (const endMs = performance.now() + waitMaxMs; performance.now() < endMs; await pause(pollIntervalMs)) {
    try {
      if (await condition()) return;
    } catch (error) {
      cause = error;
    }
  }
  throw new Error(`Timed out waiting for ${what}.`, { cause });
}

export class Nodes {
  readonly options: Omit<MemberOptions, 'self' | 'version'>;
  readonly server: Server | undefined;
  /** The indexes of the nodes. */
  readonly all: readonly number[];
  readonly #members: Child<TrialRequest, unknown>[] = [];

  private constructor(options: Nodes['options'], server: Server | undefined) {
    this.options = options;
    this.server = server;
    this.all = [...options.ports.keys()];
  }

  /** Runs a trial on three nodes, or on one for LMDB, whose state doesn't move with its shards. */
  static async runTrial<T>(store: Store, trial: (nodes: Nodes) => Promise<T>): Promise<T> {
    await mkdir(cacheDir, { recursive: true });
    const dir = await mkdtemp(`${cacheDir}trial-`);
    const server = store === 'postgres' ? await Server.start(dir) : undefined;
    const ports = await freePorts(store === 'lmdb' ? 1 : 3);
    const nodes = new Nodes({ store, dir, ports, connectionString: server?.connectionString }, server);
    try {
      await Promise.all(nodes.all.map((self) => nodes.start(self)));
      await nodes.ready();
      const result = await trial(nodes);
      if (nodes.#members.some(({ hasExited }) => hasExited)) throw new Error('A node exited unexpectedly.');
      return result;
    } finally {
      await Promise.all(nodes.all.map((self) => nodes.kill(self)));
      await server?.stop();
      await rm(dir, { recursive: true });
    }
  }

  ask<K extends keyof Calls>(self: number, kind: K, ...[given]: Parameters<Calls[K]>): Answer<K> {
    return this.#members[self]?.ask({ kind, given }) as Answer<K>;
  }

  async sum(kind: 'loaded' | 'memoryBytes'): Promise<number> {
    const all = await Promise.all(this.all.map((self) => this.ask(self, kind)));
    return all.reduce((sum, one) => sum + one, 0);
  }

  ready(): Promise<void> {
    const isReady = (self: number): Promise<boolean> => this.ask(self, 'isReady');
    return waitUntil(
      'all nodes to be ready',
      async () => !(await Promise.all(this.all.map(isReady))).includes(false),
    );
  }

  async start(self: number, version = 1): Promise<void> {
    if (this.#members[self]?.hasExited === true) throw new Error(`Node ${self} exited unexpectedly.`);
    const member = new Child<TrialRequest, unknown>(new URL('member.js', import.meta.url), ['--expose-gc']);
    this.#members[self] = member;
    await member.ask({ kind: 'init', options: { ...this.options, self, version } });
    await this.ask(self, 'join');
  }

  /** Restarts the dead nodes, as a supervisor would. They may die again immediately. */
  async restartDead(): Promise<void> {
    const dead = this.all.filter((self) => this.#members[self]?.hasEnded);
    for (const self of dead)
      if (this.#members[self]?.hasExited) throw new Error(`Node ${self} exited unexpectedly.`);
    await Promise.allSettled(dead.map((self) => this.start(self)));
  }

  async kill(self: number): Promise<void> {
    await this.#members[self]?.kill();
  }
}
