// Keeps a damaged file from overwriting the heap. `lmdb` 3.5 copies each key of a scan into a buffer of 4,096 bytes
// without checking its length (`returnEntry` in `cursor.cpp`), and a damaged length can be up to 65,535. The library
// allocates that buffer when a thread first opens a file, and has no option for its size.

import { Buffer } from 'node:buffer';

const keyBufferBytes = 4_096;
const paddingBytes = 65_536;

/** Calls the synchronous `open`, and leaves unused memory after the key buffer if that is allocated meanwhile. */
export function withPaddedKeyBuffer<T>(open: () => T): T {
  // oxlint-disable-next-line typescript/unbound-method -- the function doesn't use `this`
  const allocate = Buffer.allocUnsafeSlow;
  Buffer.allocUnsafeSlow = (size) =>
    size === keyBufferBytes ? allocate(size + paddingBytes).subarray(0, size) : allocate(size);
  try {
    return open();
  } finally {
    Buffer.allocUnsafeSlow = allocate;
  }
}
