import { beforeEach, expect, test } from 'vitest';
import { simulatedTime } from '../../testkit/test/simulated-time.ts';
import { FakeAgent } from './fake-agent.ts';
import { nodeOf } from './observers.ts';

let agent: FakeAgent;
beforeEach(() => void (agent = new FakeAgent()));
const { settle, advance } = simulatedTime(() => agent.simulation);

test('the registered health check tells the agent when to unlist and when to delete a crashed node', async () => {
  await agent.registered('a', { ttlMs: 6_000 });
  expect([...agent.services.values()]).toMatchObject([
    { Check: { TTL: '6000ms', DeregisterCriticalServiceAfter: '60000ms' } },
  ]);
});

test('a node sends three heartbeats per TTL, and nothing after it has stopped', async () => {
  const a = await agent.registered('a');
  agent.requests.length = 0;
  await advance(31_000);
  expect(agent.requests.map(({ path }) => path.split('/')[4])).toEqual(Array(9).fill('pass'));
  await settle(a.stop());
  agent.requests.length = 0;
  await advance(60_000);
  expect(agent.requests).toEqual([]);
});

test('register() rejects while the Consul agent is down, and a background retry succeeds soon after the agent is back', async () => {
  agent.state = 'down';
  const a = agent.discovery('a');
  await expect(settle(a.register(nodeOf('a')))).rejects.toMatchObject({
    code: 'ACTOR_DISCOVERY_UNAVAILABLE',
  });
  await advance(120_000);
  agent.state = 'up';
  await advance(3_400);
  expect(agent.services.size).toBe(1);
  expect(agent.warnings).toEqual(['failed to update the registration in Consul; retrying']);
});

test('an update during a registration is sent after it', async () => {
  agent.registerDelayMs = 500;
  const a = agent.discovery('a');
  await settle(Promise.all([a.register(nodeOf('a', 1)), a.register(nodeOf('a', 2))]));
  expect(await settle(a.discover())).toEqual([nodeOf('a', 2)]);
});

test('a stop during a slow registration leaves nothing registered', async () => {
  agent.registerDelayMs = 500;
  const a = agent.discovery('a');
  await settle(Promise.allSettled([a.register(nodeOf('a')), a.stop()]));
  await advance(1_000);
  expect(agent.services.size).toBe(0);
});

test('stop meets its deadline and logs a warning when the agent hangs', async () => {
  const a = await agent.registered('a');
  agent.state = 'hanging';
  const startMs = agent.simulation.nowMs;
  await settle(a.stop({ deadlineMs: 300 }));
  expect(agent.simulation.nowMs - startMs).toBeLessThan(310);
  expect(agent.warnings).toEqual([expect.stringContaining('failed to deregister')]);
});

test('a node can register again while it is deregistering', async () => {
  const a = await agent.registered('a');
  await settle(Promise.all([a.deregister('a'), a.register(nodeOf('a', 2))]));
  expect(await settle(a.discover())).toEqual([nodeOf('a', 2)]);
});

test('an error does not contain the token, even if the response does', async () => {
  agent.rewrite = () => ({ status: 403, index: undefined, body: `token hush is bad${'!'.repeat(10_000)}` });
  const started = settle(agent.discovery('a', { token: 'hush\n' }).start());
  await expect(started).rejects.toThrow(/^.{0,200}"token <token> is bad!{1,300}"/);
});

test('a response that is not a list is an error, not an empty cluster', async () => {
  agent.rewrite = (response) => ({ ...response, body: '<html>It works!</html>' });
  await expect(settle(agent.discovery('a').discover())).rejects.toThrow(/not a JSON list/);
});
