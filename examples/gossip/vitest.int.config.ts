import { integration } from '../../vitest.shared.ts';

export default integration('example-gossip');
