// Shorthands for the two methods with which tests advance simulated time.
import type { Simulation } from '@actor/core/testkit';

interface SimulatedTime {
  readonly settle: Simulation['settle'];
  readonly advance: Simulation['advance'];
}

/**
 * Returns `settle` and `advance` as plain functions. They look up the simulation on each call, because most
 * files create a new one for each test.
 *
 * @param defaults - the options of each `settle` that passes none
 */
export const simulatedTime = (
  current: () => Simulation,
  defaults?: Parameters<Simulation['settle']>[1],
): SimulatedTime => ({
  settle: (promise, options = defaults) => current().settle(promise, options),
  advance: (ms) => current().advance(ms),
});
