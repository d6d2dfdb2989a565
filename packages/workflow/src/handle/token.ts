// Generates random tokens for unique keys and ids.

import { Buffer } from 'node:buffer';
import type { Runtime } from '@actor/core';

export const newToken = (runtime: Pick<Runtime, 'randomBytes'>, bytes = 10): string =>
  Buffer.from(runtime.randomBytes(bytes)).toString('hex');
