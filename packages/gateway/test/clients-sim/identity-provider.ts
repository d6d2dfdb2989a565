// An identity provider whose tokens have no expiry, so that only a gateway's periodic check notices a change. It has one
// outage, revokes one user's token, and takes a role from another. It is also the model of when each change must apply.
import { topic, type User } from '@actor/core';
import type { RandomStream, Simulation } from '@actor/core/testkit';
import { z } from 'zod';
import { faultsUntilMs, pausedMsOf, type Scenario } from './scenario.ts';

export const recheckMs = 1_000;
export const staff = ['stays', 'revoked', 'demoted'] as const;
export type StaffName = (typeof staff)[number];
export const isStaff = (name: string): name is StaffName => staff.includes(name as StaffName);

/** Only users with the role may subscribe. Each value is the time at which it was published. */
export const staffTopic = topic('staff', z.number());
export const hasRole = (user: User): boolean => 'role' in user;

const latencyMaxMs = 200;
/** Covers the gateway's tick, and the time between a check and its effect. */
const toleranceMs = 600;

export class IdentityProvider {
  /** The time from which the changes must apply on every gateway. */
  readonly enforcedFromMs: number;
  readonly #simulation: Simulation;
  readonly #random: RandomStream;
  readonly #changedAtMs: number;
  readonly #outage: { readonly fromMs: number; readonly untilMs: number; readonly hangs: boolean };

  constructor(simulation: Simulation, { faults }: Scenario) {
    const random = (this.#random = simulation.random('identity provider'));
    const fromMs = random.between(4_000, faultsUntilMs - 4_000);
    const untilMs = fromMs + random.between(2_500, 4_000);
    const changedAtMs = (this.#changedAtMs = random.between(4_000, faultsUntilMs - 2_000));
    this.#simulation = simulation;
    this.#outage = { fromMs, untilMs, hangs: random.chance(0.5) };
    const checkMs = recheckMs + latencyMaxMs + toleranceMs + pausedMsOf(faults);
    const meetsOutage = fromMs < changedAtMs + checkMs && untilMs > changedAtMs;
    this.enforcedFromMs = (meetsOutage ? untilMs : changedAtMs) + checkMs;
  }

  async authenticate(subject: StaffName, pause: (ms: number) => Promise<void>): Promise<User | undefined> {
    const simulation = this.#simulation;
    const { fromMs, untilMs, hangs } = this.#outage;
    if (simulation.nowMs >= fromMs && simulation.nowMs < untilMs) {
      if (!hangs) throw new Error('The identity provider is unavailable.');
      await pause(untilMs - simulation.nowMs);
    }
    const hasChanged = simulation.nowMs >= this.#changedAtMs;
    await pause(this.#random.between(1, latencyMaxMs));
    if (hasChanged && subject === 'revoked') return undefined;
    return { subject, ...(!(hasChanged && subject === 'demoted') && { role: 'staff' }) };
  }
}
