// Connects the real client to the gateways of `testCluster`, over a network that the test can break.

import { type Client, type ClientOptions, connect } from '@actor/client';
import { ActorError, isActorError } from '@actor/core';
import { messageOf, optionRules as rules, OptionTable } from '@actor/core/plugin';
import { gatewayAccessByTest } from '../gateway-access.ts';
import type { TestCluster } from '../test-cluster.ts';
import { type ClientNetwork, SimulatedSocket } from './simulated-socket.ts';

/** The options of {@link testClient}. */
export interface TestClientOptions extends Pick<ClientOptions, 'token' | 'subject' | 'askTimeoutMs'> {
  /**
   * Headers of the WebSocket request, such as `cookie` or `origin`.
   * @defaultValue those of a page on the gateway's own site
   */
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

/** A client of `@actor/client`, and the controls of its network. */
export interface TestClient extends Client {
  readonly network: {
    /** Breaks the connection so that both ends notice. Data in flight is lost, and reconnects fail until `restore()`. */
    readonly reset: () => void;
    /** Holds back all data until `restore()`, as a tunnel does. Each end notices only through its own timeouts. */
    readonly silence: () => void;
    /** Ends the fault. A client that has lost its connection reconnects after its backoff. */
    readonly restore: () => void;
  };
}

const testClientOptions: OptionTable<TestClientOptions, 'token' | 'subject' | 'headers'> = new OptionTable({
  token: { rule: rules.anything },
  subject: { rule: rules.string },
  askTimeoutMs: { rule: rules.duration(1), default: 5_000 },
  headers: { rule: rules.object },
});

const host = 'app.test';

/**
 * Creates a client of the test's gateway, whose `authenticate` receives the token. Each connection goes to a random
 * node, so the client and its refs outlive crashes and deploys. It needs no cleanup. An error that has no caller, such
 * as that of a forbidden tell, fails the test unless it is `retryable` or matches `expectedErrors`.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if an option is invalid, or if the test has no `gateway`.
 *
 * @example
 * await testCluster({ host: app, gateway: createGateway }, async (test) => {
 *   const ada = testClient(test, { token: 'ada' });
 *   await ada.ref<typeof Room>('room', 'lobby').ask.say('hi');
 *   ada.network.reset();
 * });
 */
export function testClient(test: TestCluster<unknown>, options: TestClientOptions = {}): TestClient {
  const { headers: given = {}, ...clientOptions } = testClientOptions.read(options);
  const access = gatewayAccessByTest.get(test);
  if (access === undefined)
    throw new ActorError(
      'ACTOR_CONFIG_INVALID',
      'testClient() needs the handle of a testCluster() that has the option gateway.',
    );
  const network: ClientNetwork = { ...access, fault: undefined, sockets: new Set() };
  const headers: Record<string, string> = { host, origin: `http://${host}` };
  for (const [name, value] of Object.entries(given)) headers[name.toLowerCase()] = value;
  const onError = (error: unknown): void => {
    const line = `a client: ${messageOf(error)}`;
    if (isActorError(error) && error.retryable) access.log.addWarning(line);
    else access.log.addError(line);
  };
  const client = connect({
    ...clientOptions,
    url: `http://${host}`,
    runtime: access.runtime,
    onError,
    WebSocket: class extends SimulatedSocket {
      constructor(_url: string, protocol: string) {
        super(network, { ...headers, 'sec-websocket-protocol': protocol });
      }
    },
  });
  const setFault = (fault: ClientNetwork['fault']) => (): void => {
    network.fault = fault;
    for (const socket of network.sockets) socket.onNetworkChange();
  };
  return Object.assign(client, {
    network: { reset: setFault('reset'), silence: setFault('silence'), restore: setFault(undefined) },
  });
}
