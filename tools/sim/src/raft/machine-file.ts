// The file in which a simulated state machine stores its own state. It is on the node's disk, so it shares the
// log's faults and images.
import { crc32 } from 'node:zlib';
import { type FileSystem, storageCorrupt, syncAncestors } from '@actor/core/plugin';
import type { MachineDisk } from '@actor/core/testkit';

const directory = 'machine';
export const machinePath: string = `${directory}/state`;
const checksumBytes = 4;

export class MachineFile implements MachineDisk {
  readonly #files: FileSystem;
  readonly #delay: () => Promise<void>;

  /** @param delay - Resolves when a write may go on, so that crashes often hit a commit or an install. */
  constructor(files: FileSystem, delay: () => Promise<void>) {
    this.#files = files;
    this.#delay = delay;
  }

  async read(): Promise<Uint8Array | undefined> {
    await this.#files.makeDirectory(directory);
    // The previous process may have been killed before it synced its last rename.
    await this.#files.syncDirectory(directory);
    await syncAncestors(this.#files, directory);
    if (!(await this.#files.list(directory)).includes('state')) return undefined;
    const file = await this.#files.open(machinePath, 'read');
    const stored = Buffer.alloc(await file.size());
    await file.read(stored, 0);
    await file.close();
    const bytes = stored.subarray(checksumBytes);
    if (bytes.length === 0 || stored.readUInt32BE() !== crc32(bytes))
      throw storageCorrupt("the state machine's file does not match its checksum");
    return bytes;
  }

  async write(bytes: Uint8Array): Promise<void> {
    const stored = Buffer.concat([Buffer.alloc(checksumBytes), bytes]);
    stored.writeUInt32BE(crc32(bytes));
    const draft = `${machinePath}.draft`;
    await this.#delay();
    await this.#files.unlink(draft).catch(() => {});
    const file = await this.#files.open(draft, 'write');
    await file.write(stored, 0);
    await file.datasync();
    await file.close();
    await this.#files.rename(draft, machinePath);
    await this.#files.syncDirectory(directory);
    await this.#delay();
  }
}
