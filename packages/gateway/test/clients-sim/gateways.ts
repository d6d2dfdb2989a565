// Creates the gateway of a simulated node, and checks that the gateways hold nothing once their clients have left.
import type { Credentials, User } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { Simulation } from '@actor/core/testkit';
import type { SimulatedProcess } from '@actor/testkit';
import type { GatewayOptions } from '../../src/options.ts';
import { type Internet, SimulatedGateway } from '../internet.ts';
import { type IdentityProvider, isStaff } from './identity-provider.ts';
import { remainingAfter } from './violations.ts';

const resumeMs = 8_000;

/** A token is `<subject>` or `<subject>:<simulated time of its expiry>`. The node's own clock may be wrong by a day. */
export function createGateway(
  { nodeId, runtime }: SimulatedProcess,
  simulation: Simulation,
  options?: Partial<GatewayOptions>,
  provider?: IdentityProvider,
): SimulatedGateway {
  const authenticate = ({ token, cookies }: Credentials): Promise<User | undefined> | User | undefined => {
    const [subject = '', expiry] = (token ?? cookies['token'] ?? '').split(':');
    if (provider !== undefined && isStaff(subject))
      return provider.authenticate(subject, (ms) => pause(runtime, ms));
    if (expiry === undefined) return { subject };
    const leftMs = Number(expiry) - simulation.nowMs;
    // With this margin, a cached token is rejected during a renewal too, and not only in a hello.
    return leftMs > 1_000 ? { subject, expiresAtMs: runtime.wallMs() + leftMs } : undefined;
  };
  const origins = ['http://shop.test'];
  return new SimulatedGateway(nodeId, { authenticate, origins, beatMs: 3_000, resumeMs, ...options });
}

/** Call this after all clients have closed. It waits until their sessions have expired. */
export function findLeaks(internet: Internet): Promise<string[]> {
  // Cut the stalled sockets now instead of waiting for pings to detect them.
  for (const wire of internet.open) if (wire.isStalled) wire.cut();
  return remainingAfter(internet.simulation, resumeMs + 2_000, () =>
    [...internet.gateways.values()].flatMap(({ service, runtime, nodeId }) => {
      const { sessions, relayed, handshakes, views, watches, requests } = service.inspect();
      const held = { sessions, relayed, handshakes, views, watches, requests };
      const hasLeak = !runtime.isDead && Object.values(held).some((count) => count !== 0);
      return hasLeak ? [`leak: ${nodeId} still has ${JSON.stringify(held)}`] : [];
    }),
  );
}
