// Tests closing an HTTP server while its node keeps running and the gateway has clients.
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import fastify from 'fastify';
import { expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import type { Gateway } from '../src/index.ts';
import { call, readLastEvent, waitOptions, post } from './http.int.ts';
import type { Room } from './room.ts';
import { startGateway } from './gateway-server.int.ts';

async function fastifyWith(web: Gateway, way: string) {
  const app = fastify();
  if (way === 'attach') web.attach(app.server);
  else {
    app.all('/actors/*', (request, reply) => void web.handle(request.raw, reply.hijack().raw, request.body));
    app.server.on('upgrade', (request, socket, head) => web.upgrade(request, socket, head));
  }
  onTestFinished(() => app.server.close().closeAllConnections());
  return { app, url: `${await app.listen({ port: 0, host: '127.0.0.1' })}/actors` };
}

test.each(['attach', 'handle'])(
  "with %s, Fastify's close() returns after open asks are answered",
  async (way) => {
    const { web, client, controls } = await startGateway();
    const { app, url } = await fastifyWith(web, way);
    let answer!: () => void;
    const answered = new Promise<void>((resolve) => (answer = resolve));
    controls.pause = () => answered;
    const events = await post(`${url}/stream/room/lines?key=a`, '{"after":0}');
    const overSocket = client({ url }).ref<typeof Room>('room', 'b').ask.wait(1);
    const overHttp = call(`${url}/call/room/wait?key=c`, '2', { 'actor-timeout-ms': '30000' });
    await vi.waitFor(() => expect(controls.signals).toHaveLength(3), waitOptions);

    const closed = app.close();
    expect(await readLastEvent(events)).toMatchObject(['error', { code: 'ACTOR_NO_ROUTE', retryable: true }]);
    answer();
    expect([await overSocket, await overHttp]).toEqual([1, [200, 2]]);
    await closed;
  },
);

test('closing one HTTP server disconnects its remaining clients, but not the clients of another server', async () => {
  const { web, client, url: otherUrl } = await startGateway();
  const { app, url } = await fastifyWith(web, 'attach');
  const events = await post(`${otherUrl}/stream/room/lines`, '{"after":0}');
  const lines = client().ref<typeof Room>('room').stream.lines({ after: 0 });
  const firstLine = lines.next();
  const socket = new WebSocket(url.replace('http', 'ws'), 'actor.v1');
  onTestFinished(() => socket.terminate());
  const frames: string[] = [];
  socket.on('message', (data: Buffer) => frames.push(data.toString()));
  await once(socket, 'open');
  socket.send('{"hello":1,"token":"eve"}');
  await once(socket, 'message');

  await Promise.all([app.close(), once(socket, 'close')]);
  expect(frames).toContain('{"moving":1}');
  await call(`${otherUrl}/call/room/say`, '"still here"');
  expect((await firstLine).value).toMatchObject({ text: 'still here' });
  expect(Buffer.from((await events.body!.getReader().read()).value).toString()).toContain('still here');
});

test('the gateway serves clients again after its server is closed and listens again', async () => {
  const { server, client } = await startGateway();
  await once(server.close(), 'close');
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/actors`;
  expect(await client({ url }).ref<typeof Room>('room').ask.say('hi')).toBe(1);
});
