// Tests the sizes that the editor is meant for, on three simulated nodes whose messages and writes take time.
// `pnpm bench documents` measures the same on real nodes, where the CPU counts too.
import { withHeaders } from '@actor/core';
import { testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { app, socketLimits } from '../src/server/app.ts';
import { SimulatedEditor } from './simulated-editor.ts';
import { bytesOf, simulatedNodes } from './simulated-nodes.ts';

const imagesOf = ({ doc }: SimulatedEditor) => doc.getArray<Uint8Array>('images');
const mean = (values: readonly number[]) => values.reduce((sum, value) => sum + value) / values.length;

test(
  'a document of 20 MB opens and an image of 3 MB reaches 50 editors, while another document stays as quick',
  { timeout: 400_000 },
  () => {
    const { host, connect } = simulatedNodes(app, socketLimits);
    return testCluster({ host, seeds: 1 }, async (cluster) => {
      const subject = 'ada';
      const open = (id: string, at: number) =>
        new SimulatedEditor(() =>
          connect((at % 3) + 1, ({ documents }) => ({ entity: documents.get(id), subject })),
        );
      for (const id of ['large', 'crowded', 'other'])
        await withHeaders(cluster.app.documents.get(id), { subject }).ask.create(id);
      const uploaders = [open('large', 0), open('large', 1)] as const;
      for (let seed = 0; seed < 5; seed++) imagesOf(uploaders[0]).push([bytesOf(4e6, seed)]);
      while (imagesOf(uploaders[1]).length < 5) await cluster.sleep(1_000);
      await cluster.crash();
      await cluster.sleep(20_000);

      const [author, witness] = [open('other', 0), open('other', 1)];
      const crowd = Array.from({ length: 50 }, (_, at) => open('crowded', at));
      await cluster.sleep(2_000);
      async function measureDelaysUntil(isDone: (count: number) => boolean): Promise<number[]> {
        const delaysMs: number[] = [];
        while (!isDone(delaysMs.length)) {
          const startMs = cluster.now();
          author.type('word');
          await new Promise((resolve) => witness.doc.once('update', resolve));
          delaysMs.push(cluster.now() - startMs);
        }
        return delaysMs;
      }
      const before = await measureDelaysUntil((count) => count === 100);

      const openers = [0, 1, 2].map((at) => open('large', at));
      for (const paster of crowd.slice(0, 1)) imagesOf(paster).push([bytesOf(3e6)]);
      // A large document arrives in several updates.
      const during = await measureDelaysUntil(
        () =>
          openers.every((one) => imagesOf(one).length === 5) &&
          crowd.every((one) => imagesOf(one).length === 1),
      );

      for (const one of openers) expect(Buffer.compare(imagesOf(one).get(4), bytesOf(4e6, 4))).toBe(0);
      for (const one of crowd) expect(Buffer.compare(imagesOf(one).get(0), bytesOf(3e6))).toBe(0);
      expect([...openers, ...crowd, author, witness].flatMap(({ socket }) => socket.closeCode ?? [])).toEqual(
        [],
      );
      expect(during.length).toBeGreaterThan(10);
      expect(mean(during)).toBeLessThan(1.5 * mean(before));
    });
  },
);
