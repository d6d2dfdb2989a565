import { expect, test, vi } from 'vitest';
import { readLastEvent, post } from './http.int.ts';
import { startGateway } from './gateway-server.int.ts';

test('a node that is not ready ends its server-sent events with a retryable error', async () => {
  const { url, cluster } = await startGateway();
  const response = await post(`${url}/stream/room/lines?key=lobby`, '{"after":0}');
  vi.spyOn(cluster, 'health').mockReturnValue({ live: true, ready: false, reasons: ['no quorum'] });
  expect(await readLastEvent(response)).toMatchObject(['error', { code: 'ACTOR_NO_ROUTE', retryable: true }]);
});
