// Fuzzes service announcements, lease messages, and the other protocols between nodes that have no target of their own.
import { samples } from '../../../../packages/cluster/test/remoting/node-message-samples.ts';
import { combinedTarget, protocolTarget } from '../node-messages.ts';
import type { FuzzTarget } from '../target.ts';

const withOwnTarget = new Set(['membership', 'inspections', 'load-reports']);

export const announcements: FuzzTarget = combinedTarget(
  ...samples
    .filter(({ protocol }) => !withOwnTarget.has(protocol.channel))
    .map(({ protocol, messages }) => protocolTarget(protocol, messages)),
);
