// Tests the plain asks of handlers while 4187d223, which lets them make changes, shares a cluster with the current code.

import { expect, test } from 'vitest';
import { RollingDeploy } from '../rolling-deploy.ts';
import { current } from '../versions.int.ts';

type Call = { readonly path: readonly string[]; readonly add: number };

test(
  'each release answers the asks of the other, and only the current one rejects a change',
  { timeout: 300_000 },
  async () => {
    const deploy = new RollingDeploy(1, (packages, node, store) => {
      const { ask, durable, protocol } = packages.core;
      const Link = protocol('link', { pass: ask<Call, string[]>() });
      const link = durable(Link, {
        state: () => ({ n: 0 }),
        on: {
          async pass(ctx, { path: [next, ...path], add }): Promise<string[]> {
            const own = `${packages === current ? 'new' : 'old'}${ctx.headers === undefined ? '' : ' with headers'}`;
            if (next !== undefined)
              return [own, ...(await ctx.entities(Link).get(next).ask.pass({ path, add }))];
            ctx.state.n += add;
            return [own];
          },
        },
      });
      return node.entities(link, { store, shards: 6 });
    });
    await deploy.start();
    await deploy.replace('b', current, 'stop');
    await deploy.replace('c', current, 'stop');
    await deploy.simulation.advance(60_000);
    const pass = ([first = '', ...path]: readonly string[], add: number): Promise<string[]> =>
      deploy.settle(deploy.beside('a').get(first).ask.pass({ path, add }));
    const ids: Record<string, string[]> = { old: [], new: [] };
    for (let id = 0; id < 30; id += 1) ids[(await pass([`${id}`], 0)).join()]?.push(`${id}`);
    const [old = ''] = ids['old'] ?? [];
    const [first = '', ...others] = ids['new'] ?? [];

    expect(await pass([first, old], 1)).toEqual(['new', 'old']);
    expect(await pass([old, first], 1)).toEqual(['old', 'new']);
    expect(others.length).toBeGreaterThan(5);
    for (const other of others) {
      expect(await pass([first, old, other], 1)).toEqual(['new', 'old', 'new']);
      await expect(pass([old, first, other], 1)).rejects.toThrow('may only read');
    }
  },
);
