// Feeds: a reader gets every value in order, and resumes after the value of its position.
import assert from 'node:assert/strict';
import { isRefusal, live, reliable } from '@actor/core';
import { feed } from '@actor/patterns';
import { assertOrder, assertTexts } from '../model.ts';
import type { Row } from '../row.ts';

const News = feed<string>('news', { keepMs: 365 * 86_400_000 });

export const feeds: Row = {
  feature: 'feeds',
  create() {
    const positions = new Map<string, string>();
    return {
      entityOf: ({ user }) => ({ type: 'news', id: user }),
      hostEarlier: () => ({}),
      host(cluster) {
        const news = News.host(cluster);
        async function read(id: string, after?: string): Promise<string[]> {
          const head = (await live(news.get(id)).head().get()).position;
          const texts: string[] = [];
          if (head !== after)
            for await (const { position, value } of news.read(id, { after })) {
              texts.push(value);
              if (position === head) break;
            }
          return texts;
        }
        return {
          call: async ({ user, id, text }) =>
            positions.set(text, await reliable(news.get(user)).ask.append(text, { key: id })),
          remove: ({ user }) => news.delete(user),
          erase: (user) => news.delete(user),
          async check(user, calls) {
            const texts = await read(user);
            assertTexts('the feed', texts, calls);
            assertOrder('the feed', texts, calls);
            for (const { id, text } of calls.filter(
              ({ outcome }, at) => outcome === 'lost' || at >= calls.length - 20,
            )) {
              const rest = await read(user, positions.get(text)).catch((error: unknown) =>
                assert(isRefusal(error, News, 'expired'), String(error)),
              );
              const at = texts.lastIndexOf(text);
              assert.deepEqual(
                rest,
                at < 0 ? undefined : texts.slice(at + 1),
                `the reader of ${id} misses values`,
              );
            }
          },
        };
      },
    };
  },
};
