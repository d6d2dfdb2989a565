// Deploys the current code over 4187d223, rolls back and deploys again, while callers pay with and without keys. The release runs
// `entity()` or `durable()`, with or without edition 2027, and the current code runs `durable()`.

import type { ClusterManager } from '@actor/cluster';
import { expect, test } from 'vitest';
import { deploySteps, RollingDeploy } from '../rolling-deploy.ts';
import { current, type Packages, released } from '../versions.int.ts';
import { releasedAccount } from './accounts.mjs';

interface Program {
  readonly form: 'entity' | 'durable';
  readonly hasEvents: boolean;
  readonly hasEdition: boolean;
}

const hourMs = 3_600_000;
const patiently = { timeoutMs: 300_000 };
const accountIds = ['0', '1', '2', '3', '4', '5'];

const protocolOf = ({ core: { ask, protocol, tell } }: Packages) =>
  protocol('account', {
    pay: tell<{ id: string; to: string }>(),
    stamp: ask<string, number, { empty: void }>(),
    note: tell<string>(),
    read: ask<void, { lines: string[]; receipts: string[] }>(),
  });

function durableAccount(packages: Packages, hasEvents: boolean, onCall: () => void) {
  const { collection, durable, message, refuse } = packages.core;
  const [Account, Receipts] = [protocolOf(packages), collection<string>('receipts')];
  type State = { lines: string[] };
  const apply = (state: State, line: string): void => void state.lines.push(line);
  function write(ctx: { readonly state: State; record(line: string): void }, line: string): void {
    onCall();
    if (hasEvents) ctx.record(line);
    else apply(ctx.state, line);
  }
  return durable(Account, {
    state: (): State => ({ lines: [] }),
    apply: hasEvents ? apply : undefined,
    on: {
      pay(ctx, { id, to }) {
        ctx.outbox(Account, to).tell.note(`credit ${id}`);
        ctx.collection(Receipts).append(id);
        ctx.remind(id, { afterMs: 60_000 }, message('note', `reminder ${id}`));
        write(ctx, `debit ${id}`);
      },
      stamp(ctx, line) {
        if (line === '') throw refuse(Account, 'empty');
        write(ctx, line);
        return ctx.state.lines.length;
      },
      note: write,
      read: async (ctx) => ({
        lines: [...ctx.state.lines],
        receipts: (await ctx.collection(Receipts).range()).items.map(({ value }) => value),
      }),
    },
  });
}

async function startBank({ form, hasEvents, hasEdition }: Program) {
  /** The packages whose handlers have written since the set was cleared. */
  const writers = new Set<Packages>();
  const deploy = new RollingDeploy(1, (packages, node, store) => {
    const onCall = (): void => void writers.add(packages);
    const account: ReturnType<typeof durableAccount> =
      packages === released && form === 'entity'
        ? releasedAccount(packages, protocolOf(packages), hasEvents, onCall)
        : durableAccount(packages, hasEvents, onCall);
    const host = (cluster: ClusterManager) =>
      cluster.entities(account, { store, shards: 6, deduplicateForMs: 24 * hourMs });
    const accounts = hasEdition
      ? packages.cluster.defineApp({ edition: 2027 }, host)(node, store)
      : host(node);
    return { accounts, of: (id: string) => packages.core.reliable(accounts.get(id)) };
  });
  await deploy.start();
  return { deploy, writers };
}

type Bank = Awaited<ReturnType<typeof startBank>>['deploy']['apps'][number];

test.for<Program>([
  { form: 'entity', hasEvents: false, hasEdition: false },
  { form: 'entity', hasEvents: true, hasEdition: false },
  { form: 'entity', hasEvents: false, hasEdition: true },
  { form: 'durable', hasEvents: true, hasEdition: true },
])(
  'each payment takes effect once, with its message, item and reminder ($form, events: $hasEvents, edition: $hasEdition)',
  { timeout: 900_000 },
  async (program) => {
    const { deploy, writers } = await startBank(program);
    const expected = new Map(
      accountIds.map((id) => [id, { lines: [] as string[], receipts: [] as string[] }]),
    );
    // An `entity()` accepts no reliable ask.
    const hasAsks = program.form === 'durable';
    const repeats: ((bank: Bank) => Promise<void>)[] = [];

    /** Pays from each account to the next. Without a key, `reliable` generates one. */
    async function pay(bank: Bank, name: string, hasKey: boolean): Promise<void> {
      const payments = accountIds.map(async (from, at) => {
        const payment = { id: `${name}-${from}`, to: accountIds[(at + 1) % accountIds.length] ?? '' };
        const options = (prefix: string) => ({ ...patiently, key: hasKey ? `${prefix} ${name}` : undefined });
        async function send(through: Bank): Promise<number | undefined> {
          const { ask, tell } = through.of(from);
          await tell.pay(payment, options('pay'));
          if (!hasAsks) return undefined;
          await expect(ask.stamp('', options('refused'))).rejects.toMatchObject({ code: 'ACTOR_REFUSED' });
          return ask.stamp(name, options('stamp'));
        }
        const reply = await send(bank);
        expected
          .get(from)
          ?.lines.push(`debit ${payment.id}`, `reminder ${payment.id}`, ...(hasAsks ? [name] : []));
        expected.get(from)?.receipts.push(payment.id);
        expected.get(payment.to)?.lines.push(`credit ${payment.id}`);
        if (hasKey) repeats.push(async (other) => expect(await send(other)).toBe(reply));
      });
      await Promise.all(payments);
    }

    const mixedDeploys = new Set<number>();
    await deploy.settle(pay(deploy.beside('c'), 'first', true));
    for (const [step, [name, packages]] of deploySteps.entries()) {
      const bank = deploy.beside(name);
      const inFlight = Promise.all([pay(bank, `keyed-${step}`, true), pay(bank, `generated-${step}`, false)]);
      await deploy.simulation.advance(step);
      await deploy.replace(name, packages, step % 2 === 0 ? 'crash' : 'stop');
      await deploy.settle(inFlight);
      // All steps together stay within `deduplicateForMs`.
      await deploy.skip(2 * hourMs);
      const replaced = deploy.apps[step % 3] ?? expect.unreachable();
      await deploy.settle(Promise.all(repeats.map((repeat) => repeat(replaced))));
      writers.clear();
      await deploy.settle(pay(replaced, `after-${step}`, true));
      if (writers.size === 2) mixedDeploys.add(Math.floor(step / 3));
    }
    expect(mixedDeploys.size, 'the deploys in which both versions have owned accounts').toBe(3);
    await deploy.skip(hourMs);
    for (const [id, { lines, receipts }] of expected) {
      const stored = await deploy.settle(deploy.beside('c').accounts.get(id).ask.read());
      expect([stored.lines.toSorted(), stored.receipts.toSorted()]).toEqual([
        lines.toSorted(),
        receipts.toSorted(),
      ]);
    }
  },
);

test.for(['entity', 'durable'] as const)(
  'with edition 2027 and %s(), a fresh key outlasts 1,000 newer ones in both directions',
  { timeout: 900_000 },
  async (form) => {
    const { deploy } = await startBank({ form, hasEvents: true, hasEdition: true });
    const keys: string[] = [];
    const sendAll = async (): Promise<void> => {
      const { tell } = deploy.beside('c').of('busy');
      for (let from = 0; from < keys.length; from += 100)
        await deploy.settle(
          Promise.all(keys.slice(from, from + 100).map((key) => tell.note(key, { key, ...patiently }))),
        );
      const { lines } = await deploy.settle(deploy.beside('c').accounts.get('busy').ask.read());
      expect([lines.length, new Set(lines).size]).toEqual([keys.length, keys.length]);
    };
    for (const [round, packages] of [current, released, current].entries()) {
      if (round < 2) keys.push(...Array.from({ length: 1_100 }, (_, at) => `${round}-${at}`));
      await sendAll();
      for (const name of ['a', 'b', 'c'] as const) await deploy.replace(name, packages, 'stop');
      await deploy.skip(6 * hourMs);
    }
    await sendAll();
  },
);
