// The shop on three Restate servers, which call the handlers in this process. A show has a key for each taken seat,
// which costs Restate less than one value with all seats, and the price is read without the show's lock.
import { readdirSync, statSync } from 'node:fs';
import { holdMs, seatCents } from 'example-tickets/dist/protocol.js';
import { freePorts } from '../../../testing/free-port.mjs';
import { loadSdk, post, type Sdk, serveHandlers, startRestateServer } from '../request/peers/restate.ts';
import type { DatabaseServer } from '../workflow/costs.ts';
import { type Order, walletCents } from './shop.ts';

type Claim = Pick<Order, 'buyer' | 'seat'>;

interface Context {
  get<T>(key: string): Promise<T | null>;
  set(key: string, value: unknown): void;
  objectClient(
    object: unknown,
    id: string,
  ): Record<'price' | 'pay' | 'sell', (input: unknown) => Promise<unknown>>;
}

function defineServices(sdk: Sdk): unknown[] {
  const requireHold = async (ctx: Context, { buyer, seat }: Claim): Promise<void> => {
    const hold = await ctx.get<{ heldBy: string; expiresAtMs: number }>(`${seat}`);
    if (hold?.heldBy !== buyer || hold.expiresAtMs <= Date.now()) throw new sdk.TerminalError('noSuchHold');
  };
  // Like the tutorial's `keepMs: 0`, this drops the history of a finished call.
  const options = { journalRetention: 0 };
  const show = sdk.object({
    name: 'show',
    options: { ...options, enableLazyState: true },
    handlers: {
      async hold(ctx: Context, { buyer, seat }: Claim) {
        if ((await ctx.get(`${seat}`)) !== null) throw new sdk.TerminalError('taken');
        ctx.set(`${seat}`, { heldBy: buyer, expiresAtMs: Date.now() + holdMs });
        return seat;
      },
      price: sdk.handlers.object.shared(async (ctx: Context, claim: Claim) => {
        await requireHold(ctx, claim);
        return seatCents;
      }),
      async sell(ctx: Context, claim: Claim) {
        await requireHold(ctx, claim);
        ctx.set(`${claim.seat}`, { soldTo: claim.buyer });
      },
    },
  });
  const pay = async (ctx: Context, cents: number): Promise<void> => {
    const balance = (await ctx.get<number>('cents')) ?? walletCents;
    if (balance < cents) throw new sdk.TerminalError('tooLow');
    ctx.set('cents', balance - cents);
  };
  const wallet = sdk.object({ name: 'wallet', options, handlers: { pay } });
  const run = async (ctx: Context, { showId, ...claim }: Omit<Order, 'node'>): Promise<string> => {
    const cents = await ctx.objectClient(show, showId).price(claim);
    await ctx.objectClient(wallet, claim.buyer).pay(cents);
    await ctx.objectClient(show, showId).sell(claim);
    return 'sold';
  };
  return [show, wallet, sdk.workflow({ name: 'purchase', options, handlers: { run } })];
}

/** Returns a function that sums the sizes of the log servers' write-ahead files, including those deleted since. */
function logMeter(dir: string): () => Promise<number> {
  const sizes = new Map<string, number>();
  return () => {
    const files = readdirSync(dir, { recursive: true, encoding: 'utf8' });
    for (const file of files.filter((name) => /log-store\/.*\.log$/.test(name))) {
      const stats = statSync(`${dir}/${file}`, { throwIfNoEntry: false });
      if (stats !== undefined) sizes.set(file, stats.size);
    }
    return Promise.resolve([...sizes.values()].reduce((sum, size) => sum + size, 0));
  };
}

export async function startRestateCluster(
  dir: string,
  clusterPorts: readonly number[],
  webPorts: readonly number[],
): Promise<DatabaseServer> {
  const register = await serveHandlers(defineServices(loadSdk()));
  const adminPorts = await freePorts(webPorts.length);
  const addresses = clusterPorts.map((port) => `http://127.0.0.1:${port}`);
  const start = (webPort: number, at: number) => {
    const env = {
      RESTATE_CLUSTER_NAME: 'shop',
      RESTATE_NODE_NAME: `node-${at}`,
      RESTATE_AUTO_PROVISION: String(at === 0),
      // Two copies survive the loss of a node, as a Raft group of three does.
      RESTATE_DEFAULT_REPLICATION: '2',
      RESTATE_DEFAULT_NUM_PARTITIONS: '6',
      RESTATE_BIND_PORT: String(clusterPorts[at]),
      RESTATE_ADVERTISED_ADDRESS: String(addresses[at]),
      RESTATE_METADATA_CLIENT__ADDRESSES: JSON.stringify(addresses),
      RESTATE_INGRESS__BIND_PORT: String(webPort),
      RESTATE_ADMIN__BIND_PORT: String(adminPorts[at]),
    };
    return startRestateServer(dir, env, async () => {
      if (at === 0) await register(adminPorts[0]);
      return post(webPort, `/wallet/probe-${at}/pay`, 0);
    });
  };
  const servers = await Promise.all(webPorts.map(start));
  return {
    walBytes: logMeter(dir),
    async stop() {
      await Promise.all(servers.map((server) => server.shutDown()));
    },
  };
}
