// The application of each simulated node: accounts behind a gateway, a publisher for each topic, and a subscriber of each topic.
import { actor, type Member, type Topic, type User } from '@actor/core';
import type { SimulatedProcess } from '@actor/testkit';
import { Account, oneEuro, type Price, quietTopic, topics } from './contract.ts';
import { createGateway } from './gateways.ts';
import { hasRole, recheckMs, staffTopic } from './identity-provider.ts';
import { exposeLog } from './replicated-log.ts';
import { openMs, workUntilMs } from './scenario.ts';
import type { Shared } from './shared.ts';

const statementEveryMs = 1_500;

export async function serve(process: SimulatedProcess, shared: Shared): Promise<void> {
  const { cluster, nodeId, runtime } = process;
  const { simulation, scenario, internet } = shared;
  const web = createGateway(process, simulation, { recheckMs }, shared.provider);
  const accounts = cluster.entities(createAccount(process, shared), { shards: 4 });
  web.exposures.add(Account, {
    messages: ['pay', 'tip', 'statements'],
    to: ({ user }: { user: User }) => accounts.get(user.subject),
  });
  for (const topic of topics) web.exposures.add(topic, { allow: () => true });
  web.exposures.add(staffTopic, { allow: ({ user }: { user: User }) => hasRole(user) });
  if (scenario.hasRaft) exposeLog(cluster, web);
  internet.gateways.set(nodeId, web);
  await Promise.all([cluster.open(web), process.started]);
  shared.processes.add(process);
  for (const topic of topics) {
    publish(process, shared, topic);
    // The first processes wait for the cluster to form, because a new member is a reason to report a gap.
    runtime.after(Math.max(0, openMs - simulation.nowMs), () => void subscribe(process, shared, topic));
  }
}

function createAccount({ runtime }: SimulatedProcess, { calls }: Shared) {
  return actor(Account, {
    on: {
      pay(ctx, payment) {
        calls.ran(payment, [ctx.headers?.['subject'], ctx.entityId]);
        return { owner: ctx.entityId ?? '', amount: oneEuro };
      },
      tip: (ctx, payment) => calls.ran(payment, [ctx.headers?.['subject'], ctx.entityId]),
      async *statements(ctx, { after, amount }) {
        for (let n = after + 1; !ctx.signal.aborted; n += 1) {
          yield { owner: ctx.entityId ?? '', n, requested: amount, amount: oneEuro };
          await new Promise<void>((resolve) => runtime.after(statementEveryMs, resolve));
        }
      },
    },
  });
}

function publish(
  { cluster, id, random, runtime }: SimulatedProcess,
  shared: Shared,
  topic: Topic<Price>,
): void {
  const untilMs = topic === quietTopic ? shared.quietFromMs : workUntilMs;
  const next = (n: number): void => {
    if (shared.simulation.nowMs > untilMs) return;
    const value = { publisher: id, n, amount: oneEuro };
    if (cluster.status() === 'running') {
      const isKnown = isMemberEverywhere(cluster.self(), shared);
      shared.topics.published(topic.name, value, () => !isKnown && runtime.isDead);
      cluster.publish(topic, value);
    }
    if (topic !== quietTopic && cluster.status() === 'running')
      cluster.publish(staffTopic, shared.simulation.nowMs);
    runtime.after(random.exponential(700), () => next(n + 1));
  };
  next(1);
}

function isMemberEverywhere({ nodeId, incarnation }: Member, { processes }: Shared): boolean {
  const isSame = (member: Member): boolean => member.nodeId === nodeId && member.incarnation === incarnation;
  return [...processes].every(({ cluster, runtime }) => runtime.isDead || cluster.members().some(isSame));
}

async function subscribe(
  { cluster, id, runtime }: SimulatedProcess,
  shared: Shared,
  topic: Topic<Price>,
): Promise<void> {
  const report = shared.topics.subscribed({ name: id, topic: topic.name, isActive: () => !runtime.isDead });
  const feed = cluster.subscribe(topic, { onGap: () => report({ kind: 'gap' }) });
  void feed.ready.then(() => report({ kind: 'ready' }));
  void (async () => {
    for await (const { kind } of cluster.events()) if (kind === 'member-dead') report({ kind });
  })();
  let counted = 0;
  for await (const value of feed) {
    report({ kind: 'value', value, missed: feed.missed - counted });
    counted = feed.missed;
  }
}
