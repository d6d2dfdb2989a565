// Gossip among a thousand nodes, and small groups under faults, by the command that a person calls.
// @module-tag long
import { expect, test } from 'vitest';
import { sim } from './command.int.ts';

test('a thousand nodes find each other, and each then sends as little as among ten, over a minute', () => {
  const { status, stdout } = sim('gossip', '--nodes', '1000', '--row', 'load');
  expect(stdout).toMatch(/^4 of 4 figures met\.$/m);
  expect(status).toBe(0);
}, 300_000);

test('small groups under faults keep what gossip promises', () => {
  const { status, stdout } = sim('gossip', '--seeds', '3', '--first-seed', '100');
  expect(stdout).toMatch(/^3 seeds, 0 failed\./m);
  expect(status).toBe(0);
}, 300_000);
