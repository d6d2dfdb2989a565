// Tests of user event delivery, run on the protocol core without I/O.
import { strict as assert } from 'node:assert';
import { expect, test } from 'vitest';
import { profiles, UserEvents, type Message, type UserEvent } from '../src/core/index.ts';
import { Group, type GroupOptions, type Node } from './group.ts';

// These tests use virtual time. The real timeout only catches hangs, and allows for a busy machine.
const nothing = new Uint8Array();

/** Starts a group of nodes that have all joined each other. */
function groupOf(count: number, options: GroupOptions = {}): { group: Group; nodes: readonly Node[] } {
  const group = new Group({ seed: 7, settings: profiles.actor, ...options });
  const nodes = Array.from({ length: count }, (_, index) => group.start(`n${index}`));
  const [first, ...others] = nodes;
  assert(first !== undefined);
  for (const node of others) group.join(node, first);
  group.pass(10_000);
  for (const node of nodes) expect(node.gossip.members.liveCount).toBe(count);
  return { group, nodes };
}

function emit(group: Group, node: Node | undefined, name: string): void {
  assert(node !== undefined);
  expect(node.gossip.emit(group.nowMs, name, nothing)).toBe(true);
  group.flush(node);
}

const names = (events: readonly UserEvent[]): string[] => events.map(({ name }) => name);
const numbers = (length: number): string[] => Array.from({ length }, (_, index) => String(index));

/** Returns the names of the events that a node has delivered, grouped by sender. */
function bySender({ heard }: Node): Record<string, string[]> {
  const senders: Record<string, string[]> = {};
  for (const { by, name } of heard) (senders[by] ??= []).push(name);
  return senders;
}

const lossyNetwork = { lost: 0.3, doubled: 0.2 };

test('every member delivers each event once and in sender order despite lost, duplicated and reordered messages', () => {
  for (let seed = 1; seed <= 3; seed += 1) {
    const { group, nodes } = groupOf(8, { seed, delayMs: 60 });
    group.faults = lossyNetwork;
    for (const number of numbers(100)) {
      for (const node of nodes) emit(group, node, number);
      group.pass(50);
    }
    group.pass(30_000);
    const all = Object.fromEntries(nodes.map(({ identity }) => [identity.nodeId, numbers(100)]));
    for (const node of nodes) {
      expect(bySender(node)).toEqual(all);
      expect(node.gaps).toBe(0);
    }
  }
});

test('without message loss, occasional events reach all members within a second', () => {
  const { group, nodes } = groupOf(8);
  for (const number of numbers(400)) {
    emit(group, nodes[Number(number) % 8], number);
    group.pass(200);
  }
  group.pass(800);
  for (const node of nodes) expect(names(node.heard).toSorted()).toEqual(numbers(400).toSorted());
});

test('no member delivers a reply event before the event that caused it', () => {
  const { group, nodes } = groupOf(12, { delayMs: 60 });
  group.faults = lossyNetwork;
  group.onHeard = (node, { name }) => {
    if (node === nodes[1] && name.startsWith('question'))
      emit(group, node, name.replace('question', 'answer'));
    if (node === nodes[2] && name.startsWith('answer')) emit(group, node, name.replace('answer', 'thanks'));
  };
  for (const number of numbers(100)) {
    emit(group, nodes[0], `question ${number}`);
    emit(group, nodes[3], `noise ${number}`);
    group.pass(100);
  }
  group.pass(30_000);
  for (const node of nodes) {
    const heard = names(node.heard);
    expect(heard).toHaveLength(400);
    for (const number of numbers(100)) {
      const positions = ['question', 'answer', 'thanks'].map((what) => heard.indexOf(`${what} ${number}`));
      expect(positions).toEqual(positions.toSorted((a, b) => a - b));
      expect(positions[0]).toBeGreaterThanOrEqual(0);
    }
  }
});

test('a burst of 200 events from each of eight members is delivered completely and in order', () => {
  const { group, nodes } = groupOf(8);
  for (const node of nodes) for (const number of numbers(200)) emit(group, node, number);
  group.pass(20_000);
  const all = Object.fromEntries(nodes.map(({ identity }) => [identity.nodeId, numbers(200)]));
  for (const node of nodes) expect(bySender(node)).toEqual(all);
});

test('a new member receives only the events sent after it joined', () => {
  const { group, nodes } = groupOf(5);
  const [first] = nodes;
  assert(first !== undefined);
  for (const number of numbers(50)) for (const node of nodes) emit(group, node, `before ${number}`);
  group.pass(10_000);
  const late = group.start('late');
  emit(group, late, 'alone');
  group.join(late, first);
  group.pass(1_000);
  for (const node of [...nodes, late]) emit(group, node, 'after');
  group.pass(5_000);
  expect(bySender(late)).toEqual({
    ...Object.fromEntries(nodes.map(({ identity }) => [identity.nodeId, ['after']])),
    late: ['alone', 'after'],
  });
  for (const node of nodes) expect(names(node.heard)).not.toContain('alone');
});

test('two new members that join each other before joining the cluster receive no earlier events', () => {
  const { group, nodes } = groupOf(5);
  const [first] = nodes;
  assert(first !== undefined);
  for (const number of numbers(50)) for (const node of nodes) emit(group, node, `before ${number}`);
  group.pass(10_000);
  // Incarnations come from the clock.
  const pair = ['x', 'y'].map((id) => group.start(id, group.nowMs));
  const [x, y] = pair;
  assert(x !== undefined && y !== undefined);
  group.join(x, y);
  group.pass(100);
  group.join(x, first);
  group.pass(1_000);
  emit(group, first, 'after');
  group.pass(10_000);
  for (const node of pair) expect(names(node.heard)).toEqual(['after']);
});

test('the last event of a leaving member reaches either all members or none', () => {
  let told = 0;
  for (let seed = 1; seed <= 10; seed += 1) {
    const { group, nodes } = groupOf(8, { seed });
    const [first, ...others] = nodes;
    assert(first !== undefined);
    group.faults = lossyNetwork;
    emit(group, first, 'bye');
    first.gossip.leave(group.nowMs);
    group.flush(first);
    group.pass(20_000);
    const heard = others.filter((node) => node.heard.length === 1).length;
    expect([0, others.length]).toContain(heard);
    told += heard;
  }
  expect(told).toBeGreaterThan(35);
});

test('anti-entropy stops once all events are delivered, even after members leave and join', () => {
  const { group, nodes } = groupOf(5);
  const [first, second] = nodes;
  assert(first !== undefined && second !== undefined);
  for (const node of nodes) emit(group, node, 'hello');
  second.gossip.leave(group.nowMs);
  group.flush(second);
  group.pass(2_000);
  group.join(group.start('late'), first);
  group.pass(20_000);
  const bodies = new Set<Message['body']['kind']>();
  group.watch = (_from, _to, { body }) => bodies.add(body.kind);
  group.pass(30_000);
  expect([...bodies].toSorted()).toEqual(['ack', 'ping']);
});

test('an event that no member can supply is skipped after a timeout and counted as a gap', () => {
  const { group, nodes } = groupOf(5);
  const [sender, ...others] = nodes;
  assert(sender !== undefined);
  group.passes = () => false;
  emit(group, sender, 'lost');
  group.pass(1_000);
  // Let only one more message from the sender through.
  let said = 0;
  group.passes = (from) => from !== sender || (said += 1) === 1;
  emit(group, sender, 'last');
  group.pass(60_000);
  for (const node of others) {
    expect(names(node.heard)).toEqual(['last']);
    expect(node.gaps).toBe(1);
  }
});

test('the number of retained events stays within the limit when events arrive out of order', () => {
  const events = new UserEvents({ incarnation: 1, rememberedMax: 10, isThere: () => true });
  for (let time = 2; time < 1_000; time += 1) {
    const moment = { by: `n${time % 7}`, incarnation: 1, time };
    events.take({ kind: 'event', ...moment, name: '', payload: nothing, previous: 1, causes: [] }, time);
    events.forget();
  }
  const all = numbers(7).map(
    (index) => ({ kind: 'heard', by: `n${index}`, incarnation: 1, time: 0 }) as const,
  );
  expect(events.after(all)).toHaveLength(10);
});
