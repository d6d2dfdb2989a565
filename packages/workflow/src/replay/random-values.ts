// Derives the values of `run.random` and `run.uuid` from the round, the name and the number of its use. Nothing is
// stored, so an open run depends on these functions as it does on a stored format.

import { shortHash } from '@actor/core/internal';

/** Returns the seed of a round. Unlike the token, it doesn't reveal the round's idempotency keys. */
export const seedOf = (token: string): string => shortHash(`seed ${token}`);

/** Returns 32 hexadecimal digits. */
export function drawDigits(seed: string, name: string, nth: number): string {
  const bytes = atob(shortHash(`${seed} ${nth} ${name}`).replaceAll('-', '+').replaceAll('_', '/'));
  return Array.from(bytes, (byte) => byte.charCodeAt(0).toString(16).padStart(2, '0')).join('');
}

export const toFraction = (digits: string): number => Number.parseInt(digits.slice(0, 13), 16) / 2 ** 52;

export function toUuid(digits: string): string {
  const variant = (8 + (Number.parseInt(digits.charAt(16), 16) % 4)).toString(16);
  return digits.replace(/^(.{8})(.{4}).(.{3}).(.{3})/, `$1-$2-4$3-${variant}$4-`);
}
