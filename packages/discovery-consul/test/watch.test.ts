import { beforeEach, describe, expect, test } from 'vitest';
import { simulatedTime } from '../../testkit/test/simulated-time.ts';
import { FakeAgent } from './fake-agent.ts';
import { idsOf, recordWatch } from './observers.ts';

let agent: FakeAgent;
beforeEach(() => void (agent = new FakeAgent()));
const { advance } = simulatedTime(() => agent.simulation);

describe('blocking queries', () => {
  test('watching an unchanged service sends one query per wait time and yields once', async () => {
    const reports = recordWatch(agent.discovery('a'));
    await advance(120_000);
    expect(agent.queries).toEqual(['', ...Array<string>(3).fill('index=100&wait=55000ms')]);
    expect(reports).toEqual(['']);
    expect(agent.warnings).toEqual([]);
  });

  test('a watch resets its blocking query index when Consul returns a lower index', async () => {
    recordWatch(agent.discovery('a'));
    await advance(5_000);
    agent.change(40);
    await advance(5_000);
    expect(agent.queries).toEqual(['', 'index=100&wait=55000ms', '', 'index=40&wait=55000ms']);
  });

  test.each(['0', '-1', 'soon', undefined])(
    'a watch uses the blocking query index 1 when Consul returns the index %s',
    async (index) => {
      agent.index = 1;
      agent.rewrite = (response) => ({ ...response, index });
      recordWatch(agent.discovery('a'));
      await advance(10_000);
      expect(agent.queries).toEqual(['', 'index=1&wait=55000ms']);
    },
  );

  test('a watch is rate-limited to one query per second when the service changes constantly', async () => {
    agent.rewrite = (response) => ((agent.index += 1), response);
    recordWatch(agent.discovery('a'));
    await advance(3_500);
    expect(agent.requests.map(({ atMs }) => Math.round(atMs / 100) * 100)).toEqual([
      0, 0, 1_000, 2_000, 3_000,
    ]);
  });

  test('a query that the agent never answers times out, and the watch starts over', async () => {
    const reports = recordWatch(agent.discovery('a'));
    await advance(1_000);
    agent.state = 'hanging';
    await advance(58_000);
    agent.state = 'up';
    await agent.registered('b');
    await advance(2_000);
    expect(agent.queries.slice(0, 3)).toEqual(['', 'index=100&wait=55000ms', '']);
    expect(reports).toEqual(['', 'b']);
  });

  test('an outage causes one warning, and retries back off to the maximum', async () => {
    agent.state = 'down';
    const reports = recordWatch(agent.discovery('a'));
    await advance(100_000);
    agent.requests.length = 0;
    await advance(100_000);
    expect(agent.requests.length).toBeGreaterThanOrEqual(20);
    expect(agent.requests.length).toBeLessThanOrEqual(40);
    expect(reports).toEqual([]);
    expect(agent.warnings).toEqual(['failed to watch Consul; retrying']);
  });
});

describe('after the agent has lost its data', () => {
  test('a watch keeps listing the known nodes for one TTL, and then drops those that have not registered again', async () => {
    const [a, , c] = [await agent.registered('a'), await agent.registered('b'), await agent.registered('c')];
    const reports = recordWatch(a);
    await advance(5_000);
    agent.crash();
    await agent.simulation.settle(c.stop());
    await advance(60_000);
    agent.state = 'up';
    await advance(9_000);
    expect(reports).toEqual(['a,b,c']);
    await advance(8_000);
    expect(reports).toEqual(['a,b,c', 'a,b']);
    expect(agent.warnings.join()).not.toContain('node:read');
  });

  test("a node registers again as soon as it sees that Consul's catalog no longer lists it", async () => {
    const [a] = [await agent.registered('a'), await agent.registered('b')];
    await agent.simulation.settle(a.discover());
    agent.services.clear();
    agent.change();
    expect(idsOf(await agent.simulation.settle(a.discover()))).toBe('a,b');
    await advance(10);
    expect(agent.services.size).toBe(1);
  });

  test('a read-only discovery client still returns the known nodes right after Consul loses its data', async () => {
    await agent.registered('b');
    const reader = agent.discovery('reader');
    await agent.simulation.settle(reader.discover());
    agent.crash();
    agent.state = 'up';
    expect(idsOf(await agent.simulation.settle(reader.discover()))).toBe('b');
  });

  test('repeated outages do not keep a departed node listed', async () => {
    const [a, b] = [await agent.registered('a'), await agent.registered('b')];
    const reports = recordWatch(a);
    await advance(1_000);
    agent.crash();
    await agent.simulation.settle(b.stop());
    for (let outage = 0; outage < 5; outage += 1) {
      agent.state = 'up';
      await advance(5_000);
      agent.crash();
      await advance(100);
    }
    expect(reports).toEqual(['a,b', 'a']);
  });
});
