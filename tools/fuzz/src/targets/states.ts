// Fuzzes the replicated entity state: log commands, query results and snapshots.
import {
  decodeState,
  hashKey,
  encodeCommand,
  encodeState,
} from '../../../../packages/cluster/src/entity-engine/replicated-store/state-codec.ts';
import { EntityStateMachine } from '../../../../packages/cluster/src/entity-engine/replicated-store/state-machine.ts';
import { createPatch } from '../../../../packages/cluster/src/entity-engine/replicated-store/value-patch.ts';
import { chunksOf, concatChunks, assertThat, allDecoders, roundTrip } from '../reading.ts';
import type { FuzzTarget } from '../target.ts';

const key = hashKey('cart/1');
const limits = { valueMaxBytes: 1_000, totalMaxBytes: 10_000 };
const bytes = Buffer.from('state'.repeat(25));
const patch = createPatch(bytes, Buffer.concat([bytes, Buffer.from('!')])) as Uint8Array;
const write = (version: number) => ({ kind: 'write', key, fence: { epoch: 3, version }, limits }) as const;
const commands = [
  encodeCommand({ kind: 'claim', key, epoch: 3 }),
  encodeCommand({ ...write(1), write: { kind: 'save', bytes } }),
  encodeCommand({ ...write(2), write: { kind: 'append', bytes } }),
  encodeCommand({ ...write(3), write: { kind: 'delete' } }),
];

function machineAfter(count: number): EntityStateMachine {
  const machine = new EntityStateMachine();
  for (const command of commands.slice(0, count)) machine.apply(command);
  return machine;
}

async function assertSnapshotRoundTrip(machine: EntityStateMachine): Promise<void> {
  const before = await concatChunks(machine.snapshot());
  const copy = new EntityStateMachine();
  await copy.restore(chunksOf(before));
  assertThat(
    before.equals(await concatChunks(copy.snapshot())),
    'Entity state restored from a snapshot differs from the original.',
  );
}

export const states: FuzzTarget = {
  seeds: [
    ...commands,
    encodeCommand({ ...write(2), kind: 'patch', patch }),
    await concatChunks(machineAfter(3).snapshot()),
    encodeState({ owner: 3, fence: { epoch: 3, version: 2 }, value: bytes, events: [bytes] }),
  ],
  read: allDecoders(
    roundTrip(decodeState, encodeState),
    async (input) => {
      const machine = machineAfter(2);
      machine.apply(input);
      await assertSnapshotRoundTrip(machine);
    },
    async (input) => {
      const machine = new EntityStateMachine();
      await machine.restore(chunksOf(input));
      for (const command of commands) machine.apply(command);
      await assertSnapshotRoundTrip(machine);
    },
  ),
};
