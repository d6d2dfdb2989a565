// The conformance suite for Transport. Each case uses a new fixture, so the cases can run in any order.

import type { TransportFeatures } from '../../plugin/transport.ts';
import * as rules from '../../options/rules.ts';
import { OptionTable } from '../../options/table.ts';
import type { Case } from '../case.ts';
import { createCases } from '../case-definition.ts';
import type { TransportFixture } from './transport-fixture.ts';
import { transportFrameCases } from './transport-frame-suite.ts';
import { transportLifecycleCases } from './transport-lifecycle-suite.ts';
import { transportLinkCases } from './transport-link-suite.ts';
import { TransportHarness } from './transport-harness.ts';

export interface TransportSuiteOptions {
  /**
   * Additional hosts that the transport can listen on, such as `::1` or `localhost`.
   * @defaultValue none
   */
  readonly hosts?: readonly string[] | undefined;
}

const suiteOptions = new OptionTable<TransportSuiteOptions>({
  hosts: { rule: rules.listOf(rules.string), default: [] },
});

/**
 * Returns the conformance suite for `Transport`. `make` must return a fixture with its own network.
 *
 * @example
 * const suite = transportSuite(() => Promise.resolve(simulatedTransports(memory({ fabric: memoryFabric() }))));
 * describe('transport conformance', () => { for (const c of suite) test(c.name, () => c.run()); });
 */
export function transportSuite(
  make: () => Promise<TransportFixture>,
  options: TransportSuiteOptions = {},
): readonly Case<keyof TransportFeatures>[] {
  const definitions = [
    ...transportFrameCases,
    ...transportLinkCases(suiteOptions.read(options).hosts),
    ...transportLifecycleCases,
  ];
  return createCases(definitions, async () => new TransportHarness(await make()));
}
