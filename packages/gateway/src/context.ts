// The context that all components of a running gateway share.

import type { ClusterManager, PartContext } from '@actor/cluster';
import type { Logger, Runtime } from '@actor/core';
import { Limits } from './limits.ts';
import type { Settings } from './options.ts';
import { Subjects } from './subjects.ts';
import { TokenBucket } from './token-bucket.ts';

/**
 * The parts of a node that a gateway uses. A node without `health` always counts as ready, and one without
 * `locate` names no owners.
 */
export type GatewayNode = Pick<
  ClusterManager,
  'system' | 'receptionist' | 'subscribe' | 'status' | 'events'
> &
  Partial<Pick<ClusterManager, 'health' | 'locate'>>;

export interface GatewayContext extends PartContext {
  readonly node: GatewayNode;
  readonly settings: Settings;
  /** A rate-limited logger for events that a client can trigger repeatedly. */
  readonly clientLog: Pick<Logger, 'warn' | 'error'>;
  readonly limits: Limits;
  readonly subjects: Subjects;
}

const clientLogLinesPerSecond = 10;

export function createContext(node: GatewayNode, part: PartContext, settings: Settings): GatewayContext {
  const { logger, runtime } = part;
  // Each level has its own limit, so that a client which causes many warnings can't hide an error.
  const limited = (level: 'warn' | 'error'): Logger['warn'] => {
    const lines = new TokenBucket(clientLogLinesPerSecond);
    let suppressed = 0;
    return ((fields: object, text: string) => {
      if (lines.take(runtime.monotonicMs()) > 0) return void (suppressed += 1);
      logger[level](suppressed === 0 ? fields : { ...fields, suppressed }, text);
      suppressed = 0;
    }) as Logger['warn'];
  };
  const clientLog = { warn: limited('warn'), error: limited('error') };
  const limits = new Limits(part, settings);
  const subjects = new Subjects(settings, limits);
  return { ...part, node, settings, clientLog, limits, subjects };
}

/** Returns an unguessable random id. */
export const randomId = (runtime: Runtime, bytes: number): string =>
  Buffer.from(runtime.randomBytes(bytes)).toString('base64url');
