import { reliable } from '@actor/client';
import { testCluster, type TestCluster } from '@actor/testkit';
import { testClient } from '@actor/testkit/client';
import { describe, expect, test } from 'vitest';
import { collectStream } from '../world.ts';
import { cases, createGateway, memberOf } from './cases.ts';
import { club, type Club, clubGateway, graceMs } from './club.ts';

const options = { host: club, gateway: clubGateway() };
const standalone = { ...options, standalone: true };
const allowsEveryone = clubGateway({}, () => true);

// Under seed 14, one node joins late, so the test must not start before the shards have moved.
describe.each([{ standalone: true }, { seed: 14, seeds: 1 }])(
  'the cases of real sockets, with %o',
  (more) => {
    test.each(Object.entries(cases))('%s', (_, check) =>
      testCluster({ host: club, gateway: createGateway, ...more }, (t) =>
        check({ ...t, connect: async (given) => testClient(t, given) }),
      ),
    );
  },
);

describe('a client finds a planted bug that direct calls miss', () => {
  test("a permission that lets a user change another's points", async () => {
    const planted = { ...standalone, gateway: allowsEveryone };
    const check = (actAsBob: (t: TestCluster<Club>) => Promise<unknown>) => async (t: TestCluster<Club>) => {
      await actAsBob(t);
      expect(await t.app.members.get('ada').ask.add(0), "Ada's points").toBe(0);
    };
    const directly = check((t) => t.app.members.get('bob').ask.add(-5));
    const asClient = check((t) =>
      memberOf(testClient(t, { token: 'bob' }), 'ada')
        .ask.add(-5)
        .catch(String),
    );
    await testCluster(planted, directly);
    await expect(testCluster(planted, asClient)).rejects.toThrow("Ada's points");
    await testCluster(standalone, asClient);
  });

  test('a disconnect rule that relies on a stream without resume', async () => {
    const run = (attend: (t: TestCluster<Club>) => () => void) =>
      testCluster(standalone, async (t) => {
        const disconnect = attend(t);
        await t.sleep(1_000);
        disconnect();
        await t.sleep(graceMs + 2_000);
        expect(await t.app.members.get('ada').ask.seat()).toBe('lost');
      });
    const asClient = (resume?: () => void) => (t: TestCluster<Club>) => {
      const ada = testClient(t, { token: 'ada' });
      collectStream(memberOf(ada).stream.attend(undefined, { resume }));
      return ada.network.reset;
    };
    await run((t) => {
      const controller = new AbortController();
      collectStream(t.app.members.get('ada').stream.attend(undefined, { signal: controller.signal }));
      return () => controller.abort();
    });
    await expect(run(asClient())).rejects.toThrow("expected 'away' to be 'lost'");
    await run(asClient(() => {}));
  });
});

test("a client's ref outlives crashes and deploys, and a seed repeats its run", async () => {
  const run = async (): Promise<number[]> => {
    const times: number[] = [];
    await testCluster({ ...options, seeds: 1 }, async (t) => {
      const ada = reliable(memberOf(testClient(t, { token: 'ada' })));
      let points = 0;
      for (const restart of [() => t.deploy(club), () => t.crash(), () => t.crash('node-2')]) {
        const progress = { isDone: false };
        void restart().then(() => (progress.isDone = true));
        while (!progress.isDone) {
          expect(await ada.ask.add(1)).toBe((points += 1));
          times.push(t.now());
          await t.sleep(200);
        }
      }
    });
    return times;
  };
  expect(await run()).toEqual(await run());
});

test('a deploy can replace the gateway', () =>
  testCluster({ ...standalone, gateway: allowsEveryone }, async (t) => {
    const { ask } = reliable(memberOf(testClient(t, { token: 'bob' }), 'ada'));
    await ask.add(1);
    await t.deploy(club, { gateway: (app) => clubGateway()(app) });
    await expect(ask.add(1)).rejects.toMatchObject({ code: 'ACTOR_FORBIDDEN' });
  }));

test('a rejected tell fails the test, unless it is expected', async () => {
  const tell = (t: TestCluster<Club>) => memberOf(testClient(t, { token: 'ada' })).tell.setSeat('taken');
  await expect(testCluster(standalone, tell)).rejects.toThrow('error: a client: ');
  await testCluster({ ...standalone, expectedErrors: [/a client: /] }, tell);
});

test('a test without a gateway is told to add one', async () => {
  await expect(testCluster({ host: club, standalone: true }, testClient)).rejects.toThrow(
    'the option gateway',
  );
});

describe('a client in a test with crashes', () => {
  const withCrashes = (add: (member: ReturnType<typeof memberOf>) => Promise<unknown>) =>
    testCluster({ ...standalone, crashes: true }, async (t) => {
      const ada = memberOf(testClient(t, { token: 'ada' }));
      await t.withCrashes(() => add(ada));
      expect(await t.app.members.get('ada').ask.add(0)).toBe(2);
    });

  test('continues after each crash, and its reliable calls take effect once', () =>
    withCrashes(async (ada) => {
      await reliable(ada).ask.add(1);
      await reliable(ada).ask.add(1);
    }));

  test('shows that a plain call can be lost', async () => {
    await expect(withCrashes((ada) => ada.ask.add(2))).rejects.toThrow(
      /crash before write 1 .*expected \+?0 to be 2/,
    );
  });

  test('shows that the retry of a plain call can take effect twice', async () => {
    const run = withCrashes((ada) => ada.ask.add(2).catch(() => reliable(ada).ask.add(2)));
    await expect(run).rejects.toThrow(/crash after write 1 .*expected 4 to be 2/);
  });
});
