// This project's contender: a node with a gateway, whose carts are `durable()` entities.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { ClusterManager, defineApp } from '@actor/cluster';
import { ask, durable, protocol, type StandardSchema, type StateStore } from '@actor/core';
import { gateway } from '@actor/gateway';
import { inParallel } from '../workload.ts';
import { addItem, type CartState, cartCount, cartId, type Item, newCart } from './cart.ts';
import type { CartServer, ServerOptions } from './contender.ts';
import { loadPlugins } from './plugins.ts';

const shards = 256;
/** The idle time after which a cold cart is unloaded. It is far shorter than one pass over all carts. */
const coldAfterMs = 50;

const schemaOf = <T>(isValid: (value: Partial<T> | null | undefined) => boolean): StandardSchema<T> => ({
  '~standard': {
    version: 1,
    vendor: 'bench',
    validate: (value) =>
      isValid(value as T) ? { value: value as T } : { issues: [{ message: 'The value is invalid.' }] },
  },
});

const Cart = protocol('cart', {
  add: ask(
    schemaOf<Item>((item) => typeof item?.sku === 'string' && Number.isInteger(item.quantity)),
    schemaOf<number>(Number.isInteger),
  ),
});

const counts = { loads: 0, loaded: 0, walBytes: 0 };

const cartType = (isLarge: boolean) =>
  durable(Cart, {
    state: () => newCart(isLarge),
    onStart() {
      counts.loads += 1;
      counts.loaded += 1;
    },
    onStop() {
      counts.loaded -= 1;
    },
    on: { add: (ctx, item) => addItem(ctx.state, item) },
  });

const parseJson = (bytes: Uint8Array): unknown => JSON.parse(Buffer.from(bytes).toString());

/** Sums the additions in the stored carts. Their versions would count writes, which requests can share. */
async function sumStoredCarts(
  store: StateStore | undefined,
  decode: (bytes: Uint8Array) => unknown,
): Promise<number> {
  let sum = 0;
  await inParallel(cartCount, async (number) => {
    const stored = await store?.read?.(`cart/${cartId(number)}`);
    if (stored?.value !== undefined) sum += (decode(stored.value) as [CartState])[0].added;
  });
  return sum;
}

export async function startNode(options: ServerOptions): Promise<CartServer> {
  const { self, clusterPorts, webPort, isCold } = options;
  const { config, store: createStore } = await loadPlugins(options, (bytes) => (counts.walBytes += bytes));
  const cluster = new ClusterManager({
    clusterName: 'shop',
    nodeName: String(self),
    logLevel: 'error',
    ...config,
  });
  let store: StateStore | undefined;
  // The release 4187d223, whose packages `--against` may borrow, needs the edition.
  const app = defineApp({ edition: 2027 }, () =>
    cluster.entities(cartType(options.isLarge), {
      shards,
      // Other programs on the machine must not make shards move during a round.
      balanceBy: 'count',
      ...(options.kind === 'lmdb' && { stateLoss: 'accepted' }),
      ...(isCold && { passivateAfterMs: coldAfterMs }),
    }),
  );
  const carts = app(cluster, (context) => (store = createStore(context)));
  const server = createServer();
  const web = gateway({
    authenticate: ({ token }) => token !== undefined && { subject: token },
    callsPerSecond: 1_000_000,
    ownerHeader: options.hasHints,
  });
  web.expose(Cart, { messages: ['add'], to: ({ key }) => carts.get(key) }).attach(server);
  await cluster.open(web);
  await cluster.start();
  await once(server.listen(webPort, '127.0.0.1'), 'listening');
  const hasFairShare = (): boolean =>
    (cluster.inspect().shards[0]?.owned ?? 0) >= Math.floor(shards / clusterPorts.length);
  return {
    isSettled: () => cluster.health().ready && hasFairShare(),
    shutDown: () => cluster.stop(),
    counts: () => counts,
    // The decoder is loaded late, because the startup benchmark runs this server too.
    storedChanges: async () =>
      sumStoredCarts(store, options.kind === 'postgres' ? parseJson : (await import('msgpackr')).unpack),
  };
}
