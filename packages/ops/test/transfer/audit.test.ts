// Tests what the requests of an export or an import write to the audit log.

import { Readable } from 'node:stream';
import { ActorError, type Logger, silentLogger } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { AuditLog } from '../../src/audit-log.ts';
import { handleExport, handleImport } from '../../src/transfer-routes.ts';

test.each([
  ['export', handleExport, {}, { cursor: 'next' }],
  ['import', handleImport, { phase: 'begin' }, { phase: 'write' }],
])(
  'the further pages of an %s are logged once a minute, and if they fail',
  async (_, handle, first, further) => {
    let lineCount = 0;
    const logger: Logger = { ...silentLogger, info: () => void (lineCount += 1), child: () => logger };
    const simulation = new Simulation();
    const log = new AuditLog({ logger, runtime: simulation.runtime('a') });
    const answer = async (body: object): Promise<never> => {
      if ('fails' in body) throw new ActorError('ACTOR_CONFIG_INVALID', 'The request is invalid.');
      return body as never;
    };
    async function countLines(subject: string, ...bodies: readonly object[]): Promise<number> {
      lineCount = 0;
      for (const body of bodies) {
        const stream = Readable.from([Buffer.from(JSON.stringify({ ...body, lines: [] }))]);
        const request = Object.assign(stream, { headers: { 'content-type': 'application/json' } }) as never;
        await handle({
          node: { exportPage: answer, importBatch: answer },
          request,
          audit: log.forRequest(subject),
        });
      }
      return lineCount;
    }
    expect(await countLines('ann', first, first)).toBe(4);
    expect(await countLines('ann', further, further, further)).toBe(2);
    expect(await countLines('ann', { ...further, fails: true })).toBe(1);
    await simulation.advance(60_000);
    expect(await countLines('ann', further, further)).toBe(2);
    expect(await countLines('bob', further)).toBe(2);
  },
);
