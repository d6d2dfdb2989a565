// Feeds that are open, closed or trimmed, with values of two versions.

import type { ClusterManager } from '@actor/cluster';
import { ask, durable, protocol, tell } from '@actor/core';
import { feed } from '@actor/patterns';
import { type Environment, fail } from '../application.ts';

type Feeds = ReturnType<typeof hostFeeds>;

/** No node hosts this feed before version 3, so its values wait in the reporter's outbox. */
const LateNews = feed<string>('late-news');
const reporter = durable(protocol('reporter', { report: ask<string[]>(), lost: tell<unknown>() }), {
  state: () => ({}),
  on: {
    lost: fail,
    report(ctx, values) {
      for (const value of values)
        ctx.outbox(LateNews, ctx.entityId).tell.publish(value, { onFailure: 'lost' });
      ctx.outbox(LateNews, ctx.entityId).tell.end();
    },
  },
});

export function hostFeeds(cluster: ClusterManager, { version }: Environment) {
  const hosting = { shards: 2 };
  const migrate = (old: string): string => `migrated ${old}`;
  return {
    news: feed<string>('news', { itemsMax: 4, ...(version > 1 && { version: 2, migrate }) }).host(
      cluster,
      hosting,
    ),
    lateNews: version === 3 ? LateNews.host(cluster, hosting) : LateNews.connect(cluster),
    reporters: cluster.entities(reporter, hosting),
  };
}

export async function writeFirstFeedsVersion({ news }: Feeds): Promise<void> {
  await news.get('open').ask.append('a');
}

/** Returns the positions by `FEED VALUE`. */
export async function writeFeeds({ news, reporters }: Feeds): Promise<Record<string, string>> {
  const positions: Record<string, string> = {};
  for (const [id, values] of Object.entries({ open: 'bc', closed: 'ab', trimmed: 'abcdef' }))
    for (const value of values) positions[`${id} ${value}`] = await news.get(id).ask.append(value);
  await news.get('closed').ask.close();
  await reporters.get('ada').ask.report(['a', 'b']);
  return positions;
}
