// Fuzzes the patches in the log of the replicated store. The input is used as a patch, as a value and as a base.
import {
  applyPatch,
  createPatch,
} from '../../../../packages/cluster/src/entity-engine/replicated-store/value-patch.ts';
import { assertThat } from '../reading.ts';
import type { FuzzTarget } from '../target.ts';

const seats = Array.from({ length: 300 }, (_, seat) => (seat % 37 < 3 ? `sold ${seat}` : 'free'));
const base = Buffer.from(JSON.stringify(seats));
const changed = Buffer.from(JSON.stringify(seats.with(20, 'held').toSpliced(150, 40)));

function assertRoundTrip(from: Uint8Array, to: Uint8Array): void {
  const patch = createPatch(from, to);
  if (patch === undefined) return;
  const value = applyPatch(from, patch);
  assertThat(value !== undefined && Buffer.compare(value, to) === 0, 'A patch does not restore its value.');
  assertThat(2 * patch.length <= to.length || to.length === 0, 'A patch does not halve the size.');
}

export const patches: FuzzTarget = {
  seeds: [changed, createPatch(base, changed) as Uint8Array, createPatch(base, base) as Uint8Array],
  read(input) {
    const value = applyPatch(base, input);
    assertThat((value?.length ?? 0) <= 2 * base.length, 'A patch more than doubles its base.');
    assertRoundTrip(base, input);
    assertRoundTrip(input, base);
  },
};
