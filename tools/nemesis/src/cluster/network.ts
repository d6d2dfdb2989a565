// The network of a run. Each node runs in a slot, which has a port, and proxies to the other slots and the database.
import { join } from 'node:path';
import { freePorts } from '../../../testing/free-port.mjs';
import type { Database } from './database.ts';
import { Proxy } from './proxy.ts';

/** The fourth slot is for a replacement that starts before its predecessor stops. */
export const slots: readonly number[] = [0, 1, 2, 3];

/** Which side of a cut sees its connections close. The other side only hears nothing. */
export type Closes = 'neither' | 'both' | 'far-side';

interface Route {
  readonly from: number;
  readonly to: number | 'database';
  readonly proxy: Proxy;
}

export class Network {
  readonly #routes: Route[] = [];
  readonly #socketDir: string;
  #ports: readonly number[] = [];

  constructor(socketDir: string) {
    this.#socketDir = socketDir;
  }

  async open(database: Pick<Database, 'socket'> | undefined): Promise<void> {
    this.#ports = await freePorts(slots.length);
    for (const from of slots) {
      for (const to of slots.filter((slot) => slot !== from)) {
        const proxy = new Proxy(() => ({ host: '127.0.0.1', port: this.portOf(to) }));
        this.#routes.push({ from, to, proxy });
        await proxy.listen();
      }
      if (database === undefined) continue;
      const proxy = new Proxy(() => ({ path: database.socket }));
      this.#routes.push({ from, to: 'database', proxy });
      await proxy.listen(join(this.#socketDir, `.s.PGSQL.${this.portOf(from)}`));
    }
  }

  /** False if the nodes bypass the proxies, so that no cut would have an effect. */
  get isUsed(): boolean {
    return this.#routes.some(({ to, proxy }) => to !== 'database' && proxy.accepted > 0);
  }

  portOf(slot: number): number {
    return this.#ports[slot] ?? 0;
  }

  /** Returns the proxy port for the port of each other slot. */
  routesOf(slot: number): Record<number, number> {
    return Object.fromEntries(
      this.#routes.flatMap(({ from, to, proxy }) =>
        from === slot && to !== 'database' ? [[this.portOf(to), proxy.port]] : [],
      ),
    );
  }

  connectionStringOf(slot: number): string {
    const host = encodeURIComponent(this.#socketDir);
    return `postgres:///postgres?host=${host}&port=${this.portOf(slot)}&user=nemesis`;
  }

  /** Cuts the links between a slot and the far side, whichever end dialled them. */
  cut(slot: number, farSide: readonly Route['to'][], closes: Closes): void {
    const [closesNear, closesFar] = [closes === 'both', closes !== 'neither'];
    for (const { from, to, proxy } of this.#routes) {
      if (from === slot && farSide.includes(to))
        proxy.cut({ closesClient: closesNear, closesServer: closesFar });
      if (to === slot && farSide.includes(from))
        proxy.cut({ closesClient: closesFar, closesServer: closesNear });
    }
  }

  heal(): void {
    for (const { proxy } of this.#routes) proxy.heal();
  }

  dropConnections(): void {
    for (const { proxy } of this.#routes) proxy.dropConnections();
  }

  close(): void {
    for (const { proxy } of this.#routes) proxy.close();
  }
}
