import { actor, ActorError, ActorSystem, protocol, reliable, silentLogger, tell } from '@actor/core';
import { overloadedError, withDelivery } from '@actor/core/internal';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';

const Sink = protocol('sink', { put: tell() });

test.each(['none', 'unknown'] as const)(
  'a reliable call that is shed retries rarely, and keeps the outcome "%s" of an earlier attempt',
  async (outcome) => {
    const simulation = new Simulation({ seed: 1 });
    const system = new ActorSystem({ runtime: simulation.runtime('a'), logger: silentLogger });
    let attempts = 0;
    const ref = withDelivery(system.spawn(actor(Sink, { on: { put() {} } })), Sink, ({ reply }) => {
      attempts += 1;
      reply?.reject(
        attempts === 1 ? new ActorError('ACTOR_LEASE_LOST', 'lost', { outcome }) : overloadedError('sink'),
      );
      return 'rejected';
    }).as(Sink);
    const sent = reliable(ref).tell.put(undefined, { timeoutMs: 12_000 });
    await expect(simulation.settle(sent)).rejects.toMatchObject({
      code: 'ACTOR_MAILBOX_FULL',
      retryable: true,
      outcome,
    });
    expect(attempts).toBe(3);
  },
);
