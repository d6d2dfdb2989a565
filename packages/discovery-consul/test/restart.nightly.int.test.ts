import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, describe, expect, onTestFinished, test } from 'vitest';
import { ConsulAgent, hasConsul, type AgentOptions } from './consul-agent.int.ts';
import { Discoveries, time, until } from './discoveries.int.ts';
import { recordWatch } from './observers.ts';

interface View {
  readonly members: string;
  readonly leader?: string;
}

async function startAgent(options: AgentOptions): Promise<ConsulAgent> {
  const agent = await ConsulAgent.start(options);
  onTestFinished(() => agent.close());
  return agent;
}

async function startNode(nodeName: string, agent: ConsulAgent): Promise<ChildProcess> {
  const dir = mkdtempSync(join(tmpdir(), 'actor-consul-node-'));
  const script = fileURLToPath(new URL('child-node.mjs', import.meta.url));
  const child = fork(script, [nodeName, agent.url, dir], { execArgv: [] });
  const exit = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await exit;
    rmSync(dir, { recursive: true, force: true });
  });
  await once(child, 'message');
  return child;
}

async function ask(child: ChildProcess, request: 'view' | 'commit'): Promise<View> {
  child.send(request);
  const [view] = (await once(child, 'message')) as [View];
  return view;
}

async function agreeOnLeader(children: readonly ChildProcess[], members: string): Promise<void> {
  await until(async () => {
    const views = await Promise.all(children.map((child) => ask(child, 'view')));
    const leader = views[0]?.leader;
    return leader !== undefined && views.every((view) => view.members === members && view.leader === leader);
  }, `${members} agree on a leader`);
}

/** Returns the ids of the nodes whose checks pass, as Consul itself reports them. */
async function passing(agent: ConsulAgent): Promise<string> {
  return (await agent.instances('actor-shop'))
    .filter(({ Checks }) => Checks.every(({ Status }) => Status === 'passing'))
    .map(({ Service }) => Service.Meta['actor-node'] ?? '')
    .toSorted()
    .join();
}

describe.skipIf(!hasConsul)('with a real Consul agent', () => {
  const nodes = new Discoveries();
  afterEach(() => nodes.stop());

  test.each([
    { restart: 'a crash of the agent that loses its data', isPersistent: false, signal: 'SIGKILL' },
    { restart: 'a restart of an agent that keeps its data', isPersistent: true, signal: 'SIGTERM' },
  ] as const)('three processes elect a leader and survive $restart', async ({ isPersistent, signal }) => {
    const agent = await startAgent({ isPersistent });
    const [a, b, c] = await Promise.all([
      startNode('a', agent),
      startNode('b', agent),
      startNode('c', agent),
    ]);
    await agreeOnLeader([a, b, c], 'a,b,c');
    const reports = recordWatch(nodes.make('observer', { address: agent.url }));
    await time.eventually(() => reports.at(-1) === 'a,b,c', 'the observer sees all three');

    await agent.kill(signal);
    for (const child of [a, b, c]) expect((await ask(child, 'commit')).members).toBe('a,b,c');

    await agent.run();
    await until(async () => (await passing(agent)) === 'a,b,c', 'all three are registered again');
    const d = await startNode('d', agent);
    await agreeOnLeader([a, b, c, d], 'a,b,c,d');
    await time.eventually(() => reports.at(-1) === 'a,b,c,d', 'the observer sees the new node');
    expect(reports).not.toContain('');

    d.kill('SIGKILL');
    await until(async () => (await passing(agent)) === 'a,b,c', 'the check of the crashed node expires');
    c.send('stop');
    await once(c, 'exit');
    const registered = (await agent.instances('actor-shop')).map(({ Service }) => Service.Meta['actor-node']);
    expect(registered).not.toContain('c');
  });
});
