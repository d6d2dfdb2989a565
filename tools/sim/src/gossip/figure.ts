// A measurement and its target.
import type { Profile } from '../../../../packages/gossip/dist/core/index.js';

export interface Figure {
  readonly profile: Profile;
  readonly claim: string;
  readonly target: string;
  readonly measured: string;
  readonly isMet: boolean;
}

export const seconds = (ms: number): string => `${(ms / 1_000).toFixed(2)} s`;
