import { unit, withGossip } from '../../vitest.shared.ts';

export default unit('cluster-gossip', withGossip);
