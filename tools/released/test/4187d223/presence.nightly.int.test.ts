// Keeps presence lists through a deploy of the current code over 4187d223, a rollback and a second deploy. The release hosts a list as
// an `entity()`, and the current code as an `actor()`.

import { connect } from '@actor/client';
import { presence } from '@actor/client/presence';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { Internet, SimulatedGateway } from '../../../../packages/gateway/test/internet.ts';
import { deploySteps, RollingDeploy } from '../rolling-deploy.ts';
import { current, type Packages } from '../versions.int.ts';

const rooms = ['0', '1', '2', '3', '4', '5'];
const users = ['ada', 'bob'];

const protocolOf = ({ core }: Packages) =>
  core.presenceProtocol('people', z.object({ step: z.number() }), z.object({ name: z.string() }));

test(
  'the tabs of each list see each other, with their states and profiles',
  { timeout: 900_000 },
  async () => {
    const deploy = new RollingDeploy(1, (packages, cluster) => ({
      packages,
      people: cluster.entities(packages.gateway.presenceEntity(protocolOf(packages)), { shards: 6 }),
    }));
    await deploy.start();
    const { simulation } = deploy;

    const People = protocolOf(current);
    const web = await deploy.addNode('web');
    const people = web.entities(People);
    const gateway = new SimulatedGateway('web', { authenticate: ({ token = '' }) => ({ subject: token }) });
    gateway.exposures.add(People, {
      messages: ['join', 'list'],
      to: ({ user, key }: { user: { subject: string }; key: string }) =>
        current.core.withProfile(people.get(key), { name: user.subject.toUpperCase() }),
    });
    const internet = new Internet(simulation);
    internet.gateways.set('web', gateway);
    await deploy.settle(web.open(gateway));

    const runtime = simulation.runtime('browser');
    const tabs = users.flatMap((token) => {
      const client = connect({
        url: 'http://shop.test/actors',
        token,
        runtime,
        WebSocket: internet.socketClass(runtime),
      });
      return rooms.map((room) => {
        const view = presence(client.ref<typeof People>('people', room), { step: -1 });
        const tab = { token, view, shown: undefined as unknown, leave: () => {} };
        tab.leave = view.subscribe((snapshot) => (tab.shown = snapshot));
        return tab;
      });
    });

    /** Checks what the open tabs show, and what server code reads on each node. */
    async function expectLists(subjects: readonly string[], step: number): Promise<void> {
      await simulation.advance(30_000);
      const value = subjects.map((subject) => ({
        subject,
        state: { step },
        profile: { name: subject.toUpperCase() },
      }));
      for (const { token, shown } of tabs)
        if (subjects.includes(token)) expect(shown).toMatchObject({ status: 'live', value });
      for (const { packages, people: lists } of deploy.apps)
        for (const room of rooms)
          expect(await deploy.settle(packages.core.live(lists.get(room)).list().get())).toMatchObject({
            users: value,
          });
    }

    await expectLists(users, -1);
    for (const [step, [name, packages]] of deploySteps.entries()) {
      await deploy.replace(name, packages, step % 2 === 0 ? 'crash' : 'stop');
      await expectLists(users, step - 1);
      for (const { view } of tabs) view.update({ step });
      await expectLists(users, step);
    }
    for (const { token, leave } of tabs) if (token === 'bob') leave();
    await expectLists(['ada'], deploySteps.length - 1);
  },
);
