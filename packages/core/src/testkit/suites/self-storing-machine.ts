// Gives a state machine in memory a `MachineStorage`, for testing a consensus. It asserts the consensus's side
// of that contract.

import { strict as assert } from 'node:assert';

import type {
  LogPlace,
  MachineStorage,
  MachineView,
  RetryIfFull,
  StateMachine,
} from '../../plugin/consensus.ts';

/** Where a {@link SelfStoringMachine} keeps its last commit. A write must replace the bytes atomically. */
export interface MachineDisk {
  read(): Promise<Uint8Array | undefined>;
  write(bytes: Uint8Array): Promise<void>;
}

const lengthBytes = 4;
const viewChunkBytes = 1_000;

/**
 * A state machine with its own storage, made from one in memory. Each commit writes a whole snapshot to `disk`,
 * so a new instance on the same disk has lost exactly the uncommitted entries.
 *
 * @example
 * const machine = new SelfStoringMachine(new Chronicle(), disk, 10);
 * const group = await consensus.replicate('orders', machine);
 */
export class SelfStoringMachine implements StateMachine, MachineStorage {
  readonly storage: MachineStorage = this;
  readonly #machine: StateMachine;
  readonly #disk: MachineDisk;
  readonly #uncommittedMax: number;
  #phase: 'closed' | 'idle' | 'opening' | 'committing' | 'installing' = 'closed';
  #stored: Uint8Array = new Uint8Array(0);
  #uncommitted = 0;
  #openViews = 0;

  /** @param uncommittedMax - The number of uncommitted entries at which the storage is full. */
  constructor(machine: StateMachine, disk: MachineDisk, uncommittedMax: number) {
    this.#machine = machine;
    this.#disk = disk;
    this.#uncommittedMax = uncommittedMax;
  }

  /** The number of views that have not been released. */
  get openViews(): number {
    return this.#openViews;
  }

  get isFull(): boolean {
    return this.#uncommitted >= this.#uncommittedMax;
  }

  apply(entry: Uint8Array, at: LogPlace): Uint8Array {
    this.#assertReadable();
    assert.ok(!this.isFull, 'an entry was applied while the storage was full');
    this.#uncommitted += 1;
    return this.#machine.apply(entry, at);
  }

  query(query: Uint8Array): Uint8Array {
    this.#assertReadable();
    return this.#machine.query(query);
  }

  snapshot(): AsyncIterable<Uint8Array> {
    assert.fail('snapshot() was called on a machine with its own storage');
  }

  restore(): Promise<void> {
    assert.fail('restore() was called on a machine with its own storage');
  }

  open(): Promise<Uint8Array | undefined> {
    return this.#run('closed', 'opening', async () => {
      const found = await this.#disk.read();
      if (found === undefined) {
        this.#stored = await concat(this.#machine.snapshot());
        return undefined;
      }
      const end = lengthBytes + Buffer.from(found).readUInt32BE();
      this.#stored = found.subarray(end);
      await this.#machine.restore(split(this.#stored));
      return found.subarray(lengthBytes, end);
    });
  }

  commit(checkpoint: Uint8Array, retryIfFull?: RetryIfFull): Promise<void> {
    return this.#run('idle', 'committing', () =>
      this.#write(this.#machine.snapshot(), checkpoint, retryIfFull),
    );
  }

  view(): MachineView {
    assert.equal(this.#phase, 'idle', 'a view was opened at the wrong time');
    this.#openViews += 1;
    return { chunks: split(this.#stored), release: () => void (this.#openViews -= 1) };
  }

  install(
    chunks: AsyncIterable<Uint8Array>,
    checkpoint: Uint8Array,
    retryIfFull?: RetryIfFull,
  ): Promise<void> {
    return this.#run('idle', 'installing', async () => {
      await this.#write(chunks, checkpoint, retryIfFull);
      await this.#machine.restore(split(this.#stored));
    });
  }

  async close(): Promise<void> {
    assert.equal(this.#phase, 'idle', 'the storage was closed at the wrong time');
    assert.equal(this.#openViews, 0, 'the storage was closed before its views were released');
    this.#phase = 'closed';
  }

  async #write(
    chunks: AsyncIterable<Uint8Array>,
    checkpoint: Uint8Array,
    retryIfFull: RetryIfFull = (write) => write(),
  ): Promise<void> {
    this.#uncommitted = 0;
    const state = await concat(chunks);
    const bytes = Buffer.concat([Buffer.alloc(lengthBytes), checkpoint, state]);
    bytes.writeUInt32BE(checkpoint.length);
    await retryIfFull(() => this.#disk.write(bytes));
    this.#stored = state;
  }

  async #run<T>(
    from: 'closed' | 'idle',
    phase: 'opening' | 'committing' | 'installing',
    body: () => Promise<T>,
  ): Promise<T> {
    assert.equal(this.#phase, from, `the storage started ${phase} at the wrong time`);
    this.#phase = phase;
    try {
      return await body();
    } finally {
      this.#phase = 'idle';
    }
  }

  #assertReadable(): void {
    const isReadable = this.#phase === 'idle' || this.#phase === 'committing';
    assert.ok(isReadable, `the machine was used while its storage was ${this.#phase}`);
  }
}

async function concat(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  for await (const chunk of chunks) parts.push(new Uint8Array(chunk));
  return Buffer.concat(parts);
}

async function* split(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += viewChunkBytes) yield bytes.subarray(at, at + viewChunkBytes);
}
