import { expect, test } from 'vitest';
import { SlotAllocator } from '../src/limits/slot-allocator.ts';
import { RateLimiter } from '../src/limits/rate-limiter.ts';
import { queuePageSize, QueueHead } from '../src/limits/queue.ts';
import { tenantKeyOf } from '../src/limits/turn.ts';
import { ids } from './world.ts';

const row = (turn: string, workflow = 'job') => ({ workflow, id: turn, turn });

test('a restarted slot allocator counts the slots that nodes hold, and grants the remaining ones immediately', () => {
  const allocator = new SlotAllocator();
  const acquire = (turn: string) =>
    allocator.acquire({ turn, node: 'b', terms: { atOnce: 3 }, isInvited: true }, 0);
  allocator.queue.markUnread('job', '');
  expect(allocator.nextAction(0)).toBeUndefined();
  allocator.beginAudit('a')(['held'], 0);
  allocator.haveAllNodesReportedSlots = true;
  expect(allocator.nextAction(0)).toEqual({ read: { workflow: 'job', from: '' } });
  allocator.queue.addPage(
    { workflow: 'job', from: '' },
    ['1', '2', '3'].map((turn) => row(turn)),
  );
  expect([allocator.nextAction(0), allocator.nextAction(0), acquire('1')]).toEqual([
    { invite: row('1') },
    undefined,
    0,
  ]);
  expect([allocator.nextAction(0), allocator.nextAction(0), acquire('2')]).toEqual([
    { invite: row('2') },
    undefined,
    0,
  ]);
  allocator.beginAudit('a')([], 0);
  expect(allocator.nextAction(0)).toEqual({ invite: row('3') });
});

test('a run keeps its place if a restarted allocator has offered it a slot that turns out to be taken', () => {
  const allocator = new SlotAllocator();
  allocator.beginAudit('a')(['held'], 0);
  allocator.haveAllNodesReportedSlots = true;
  allocator.queue.addPage({ workflow: 'job', from: '' }, [row('1'), row('2')]);
  expect(allocator.nextAction(0)).toEqual({ invite: row('1') });
  expect(
    allocator.acquire({ turn: '1', node: 'b', terms: { atOnce: 1 }, isInvited: true }, 0),
  ).toBeUndefined();
  allocator.release('held', 0);
  expect(allocator.nextAction(0)).toEqual({ invite: row('1') });
});

test('the allocator reclaims a slot that a node no longer reports, unless the slot was granted after the report was requested', () => {
  const allocator = new SlotAllocator();
  allocator.haveAllNodesReportedSlots = true;
  const acquire = (turn: string) =>
    allocator.acquire({ turn, node: 'a', terms: { atOnce: 2 }, isInvited: false }, 0);
  acquire('lost');
  const answer = allocator.beginAudit('a');
  acquire('new');
  answer([], 0);
  expect([acquire('next'), acquire('one too many')]).toEqual([0, 'soon']);
});

test('waiting steps get free slots in order, and are moved to the persistent queue if they wait too long', () => {
  const allocator = new SlotAllocator();
  allocator.haveAllNodesReportedSlots = true;
  const acquire = (turn: string, nowMs = 0) =>
    allocator.acquire({ turn, node: 'a', terms: { atOnce: 1 }, isInvited: false }, nowMs);
  expect([acquire('5'), acquire('7'), acquire('6')]).toEqual([0, 'soon', 'soon']);
  allocator.release('5', 10);
  expect([acquire('8', 10), acquire('7', 10), acquire('6', 10)]).toEqual(['soon', 'soon', 10]);
  expect([acquire('8', 249), acquire('8', 250), acquire('7', 250), acquire('9', 251)]).toEqual([
    'soon',
    undefined,
    undefined,
    undefined,
  ]);
});

test('the rate limiter never exceeds its rate in any second, even if some steps start late', () => {
  const [limiter, startTimes] = [new RateLimiter(), [] as number[]];
  let pending: number[] = [];
  for (let nowMs = 0; nowMs < 20_000; nowMs += 1) {
    for (const _ of pending.filter((ms) => ms <= nowMs)) {
      startTimes.push(nowMs);
      limiter.markStarted(nowMs);
    }
    pending = pending.filter((ms) => ms > nowMs);
    // In every third second, the steps are delayed until the end of that second, as by a blocked event loop.
    for (let ms = limiter.nextStartMs(50, nowMs); ms <= nowMs + 250; ms = limiter.nextStartMs(50, nowMs)) {
      limiter.reserve(50, nowMs);
      pending.push(ms % 3_000 < 900 ? ms - (ms % 3_000) + 900 : ms);
    }
  }
  expect(startTimes.length).toBeGreaterThan(700);
  expect(startTimes.filter((ms, at) => ms - (startTimes[at - 50] ?? -Infinity) < 1_000)).toEqual([]);
});

test('a long queue of two workflows is read page by page and returned in order', () => {
  const queue = new QueueHead();
  const rows = ids(5_000).map((id) => row(id.padStart(4, '0'), Number(id) % 7 === 0 ? 'rare' : 'job'));
  for (const workflow of ['job', 'rare']) queue.markUnread(workflow, '');
  const out: unknown[] = [];
  while (!queue.isEmpty) {
    const first = queue.shift();
    const page = first === undefined ? queue.beginNextPageRead() : undefined;
    if (page === undefined) out.push(first);
    else
      queue.addPage(
        rows
          .filter(({ workflow, turn }) => workflow === page.workflow && turn >= page.from)
          .slice(0, queuePageSize),
      );
  }
  expect(out).toEqual(rows);
});

test("a restarted allocator finds a tenant behind another's backlog with one read, and the tenants take turns", () => {
  const [heavy = '', light = ''] = ['one', 'two'].map(tenantKeyOf).sort();
  const rows = [...ids(1_000).map((_, at) => `${heavy}${1_000 + at}`), `${light}1`, `${light}2`].map((turn) =>
    row(turn),
  );
  const allocator = new SlotAllocator();
  const terms = { atOnce: 4, perTenant: 3 };
  allocator.haveAllNodesReportedSlots = true;
  allocator.queue.markUnread('job', '');
  const [invited, reads] = [[] as string[], [] as string[]];
  for (let action; (action = allocator.nextAction(0)) !== undefined;)
    if ('read' in action) {
      const { from, before = '\u007f' } = action.read;
      reads.push(from);
      allocator.queue.addPage(
        action.read,
        rows.filter(({ turn }) => from <= turn && turn < before).slice(0, queuePageSize),
      );
    } else if ('invite' in action) {
      invited.push(action.invite.turn);
      allocator.acquire({ turn: action.invite.turn, node: 'a', terms, isInvited: true }, 0);
    }
  expect(reads).toEqual(['', '~', `${heavy}g`]);
  expect(invited).toEqual([`${heavy}1000`, `${light}1`, `${heavy}1001`, `${light}2`]);
});

test('a stored slot counts until its row is gone, and a row that was read before its release does not revive it', () => {
  const allocator = new SlotAllocator();
  allocator.beginStoredAudit()(['a', 'b'], 0);
  allocator.beginStoredAudit()(undefined, 0);
  expect(allocator.grantedCount).toBe(2);
  const answer = allocator.beginStoredAudit();
  allocator.release('a', 0);
  answer(['a', 'b'], 0);
  expect(allocator.grantedCount).toBe(1);
  allocator.beginStoredAudit()([], 0);
  expect(allocator.grantedCount).toBe(0);
});
