import { once } from 'node:events';
import { createServer as createPlainServer } from 'node:http';
import { connect } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../../tools/testing/free-port.mjs';
import { createServer, exchange, request } from './http-server.int.ts';

test('a busy node answers a request on a reused connection, which a default server would reset', async () => {
  const [port = 0, plainPort = 0] = await freePorts(2);
  await createServer(port).open();
  const plain = createPlainServer({ keepAliveTimeout: 5_000 }, (_, response) => response.end());
  onTestFinished(() => void plain.close());
  await once(plain.listen(plainPort, '127.0.0.1'), 'listening');
  const sockets = [port, plainPort].map((one) => connect(one, '127.0.0.1').on('error', () => {}));
  await Promise.all(sockets.map(exchange));

  // After this phase of the event loop, the idle timers run before the waiting requests are read.
  await setImmediate();
  const outcomes = sockets.map((socket) => {
    socket.write(request);
    return new Promise((resolve) =>
      socket.once('data', () => resolve('answered')).once('close', () => resolve('lost')),
    );
  });
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 7_000); // blocks like a computation
  expect(await Promise.all(outcomes)).toEqual(['answered', 'lost']);
});
