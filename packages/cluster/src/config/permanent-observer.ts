// Reads `metadata.voter`, with which a node declines every vote in the consensus. Metadata is free-form and an
// application may use the key for something else, so no value is rejected.

import type { CompleteConfig } from './config.ts';

type Source = Pick<CompleteConfig, 'metadata' | 'logger' | 'consensus'>;

/** Returns the value as a string, because it may come from an environment variable. */
const voterValue = ({ metadata }: Source): string => String(metadata['voter'] ?? '');

const declinesVote = (config: Source): boolean => voterValue(config) === 'false';

/** Returns whether the node is a permanent observer, and logs a warning if the value is neither true nor false. */
export function readIsPermanentObserver(config: Source): boolean {
  const voter = voterValue(config);
  if (!['', 'true', 'false'].includes(voter))
    config.logger.warn({ voter }, 'metadata.voter is neither true nor false, so this node may vote');
  return declinesVote(config);
}

/** Logs a warning if new metadata would change whether a running node may vote. */
export function warnOfVoterChange(before: Source, after: Source): void {
  if (after.consensus !== undefined && declinesVote(before) !== declinesVote(after))
    after.logger.warn(
      'metadata.voter is read only when the node starts; restart the node to change whether it may vote',
    );
}
