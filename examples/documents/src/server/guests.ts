// A placeholder for real authentication. A browser makes up a random token, and is the user that its hash names.

import { createHash } from 'node:crypto';
import type { User } from '@actor/core';

const tokenMinLength = 32;
const colors = ['Amber', 'Coral', 'Golden', 'Indigo', 'Jade', 'Olive', 'Ruby', 'Silver', 'Teal', 'Violet'];
const trees = ['Alder', 'Birch', 'Cedar', 'Elm', 'Hazel', 'Larch', 'Maple', 'Pine', 'Rowan', 'Willow'];

/** Returns a user such as `Jade Maple#5f3a…`, or undefined if the token is too short to be a secret. */
export function authenticate(token: string | undefined): User | undefined {
  if (token === undefined || token.length < tokenMinLength) return undefined;
  const hash = createHash('sha256').update(token).digest();
  const name = [colors, trees].map((words, at) => words[hash.readUInt8(at) % words.length]).join(' ');
  return { subject: `${name}#${hash.toString('hex', 0, 16)}` };
}
