// The health check of a node, as a load balancer and a deploy make it.
import { get } from 'node:http';

const answerMs = 5_000;

export const isReady = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const options = { host: '127.0.0.1', port, agent: false, signal: AbortSignal.timeout(answerMs) };
    get(options, (response) => resolve(response.resume().statusCode === 200)).on('error', () =>
      resolve(false),
    );
  });
