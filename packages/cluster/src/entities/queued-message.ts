// Passes an outbox message through the node's interceptors to the activation that has read it from its queue.

import type { Protocol, Runtime } from '@actor/core';
import type { BridgePort, Envelope } from '@actor/core/internal';
import type { MessageContent } from '@actor/core/plugin';
import type { QueuedDelivery } from '../outbox/queued-delivery.ts';
import { isNonEntityKey } from '../persistence/entity-key.ts';
import type { Activation } from './activation.ts';

interface DeliveryContext {
  readonly localSystem: BridgePort;
  readonly runtime: Runtime;
}

export function deliverQueuedMessage(
  { localSystem, runtime }: DeliveryContext,
  protocol: Protocol,
  activation: Activation,
  { name: method, payload, headers }: MessageContent,
  reply: QueuedDelivery,
): void {
  const { sender: key, receiver } = reply.message;
  const sender = isNonEntityKey(key) ? undefined : localSystem.ref(`entity://${key}`);
  const send = (envelope: Envelope): 'accepted' => {
    activation.send(envelope);
    return 'accepted';
  };
  activation.lastUsedMs = runtime.monotonicMs();
  localSystem.sent();
  localSystem.deliver(
    { path: receiver, uid: undefined, kind: 'tell', method, payload, sender, reply, headers },
    { address: `entity://${receiver}`, protocol, send },
  );
}
