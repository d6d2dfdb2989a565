// Restate, in which each cart is a virtual object. Its server stores the carts, and calls the handler in this process.
import { once } from 'node:events';
import { createServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2';
import { createRequire } from 'node:module';
import { addItem, type CartState, type Item, newCart, newItem } from '../cart.ts';
import type { CartServer, ServerOptions } from '../contender.ts';
import { startExecutable } from './executable.ts';
import { folderOf, restatePackage, restateSdkPackage } from './packages.ts';

interface ObjectContext {
  get(key: string): Promise<CartState | null>;
  set(key: string, value: CartState): void;
}

/** The parts of the SDK that the benchmarks use. The workspace doesn't install its types. */
export interface Sdk {
  readonly TerminalError: new (message: string) => Error;
  readonly handlers: { readonly object: { shared(handler: unknown): unknown } };
  workflow(definition: object): unknown;
  object(definition: object): unknown;
  createEndpointHandler(
    options: object,
  ): (request: Http2ServerRequest, response: Http2ServerResponse) => void;
}

// The network namespace has no other servers, so these ports are free.
const [adminPort, handlerPort] = [9_070, 9_080];

async function add(ctx: ObjectContext, item: Item, isLarge: boolean): Promise<number> {
  const cart = (await ctx.get('cart')) ?? newCart(isLarge);
  const added = addItem(cart, item);
  ctx.set('cart', cart);
  return added;
}

export const post = (port: number, path: string, body: unknown): Promise<Response> =>
  fetch(`http://127.0.0.1:${port}${path}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  });

export const loadSdk = (): Sdk =>
  createRequire(`${folderOf(restateSdkPackage)}/`)(restateSdkPackage.name) as Sdk;

/** Serves the handlers, and returns a function that registers them at a server's admin port. */
export async function serveHandlers(
  services: readonly unknown[],
): Promise<(port?: number) => Promise<unknown>> {
  const handlers = createServer(loadSdk().createEndpointHandler({ services, logger: () => {} }));
  await once(handlers.listen(handlerPort, '127.0.0.1'), 'listening');
  const uri = `http://127.0.0.1:${handlerPort}`;
  return async (port = adminPort) => (await post(port, '/deployments', { uri })).text();
}

/** Starts a server on loopback, without telemetry. */
export function startRestateServer(
  dir: string,
  env: Readonly<Record<string, string>>,
  probe: () => Promise<Response>,
): Promise<CartServer> {
  const server = `${folderOf(restatePackage)}/bin/restate-server`;
  return startExecutable(
    [server, '--base-dir', dir, '--listen-mode', 'tcp', '--bind-ip', '127.0.0.1', '--no-logo'],
    {
      ...env,
      RESTATE_DISABLE_TELEMETRY: 'true',
      RESTATE_LOG_FILTER: 'error',
      AWS_EC2_METADATA_DISABLED: 'true',
    },
    probe,
  );
}

export async function startRestate({ dir, webPort, isLarge }: ServerOptions): Promise<CartServer> {
  const handlers = { add: (ctx: ObjectContext, item: Item) => add(ctx, item, isLarge) };
  const register = await serveHandlers([loadSdk().object({ name: 'cart', handlers })]);
  return startRestateServer(dir, { RESTATE_INGRESS__BIND_PORT: String(webPort) }, async () => {
    await register();
    return post(webPort, '/cart/probe/add', newItem(0));
  });
}
