// Defines two requests that an outbox sends to a workflow run: a start with options, and a cancellation. This is a
// stored format:
//
// ```
// {"name":"run@2","payload":"ink","startOptions":{"onEnd":"orderEnded"}}
// {"name":"workflow-cancel@2","payload":{"why":"stopped"}}
// ```

import { withoutGaps } from '../options/partial-options.ts';
import { runTagOptions } from './call-options.ts';
import type { MessageContent } from './message-content.ts';
import type { RunTags } from './outbox.ts';

/**
 * The stored name of a start with options.
 * @experimental
 */
export const queuedStartName = 'run@2';

/**
 * The stored name of a cancellation.
 * @experimental
 */
export const queuedCancelName = 'workflow-cancel@2';

/**
 * Returns the fields that these options set in the content of a queued start, or undefined if they are empty.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if an option is invalid.
 */
export function taggedStartContent(
  tags: RunTags | undefined,
): Pick<MessageContent, 'name' | 'startOptions'> | undefined {
  return startContent(runTagOptions.read(tags));
}

/** Returns the same for validated options. A start without any keeps its plain name. */
export function startContent(
  options: NonNullable<MessageContent['startOptions']>,
): Pick<MessageContent, 'name' | 'startOptions'> | undefined {
  const startOptions = withoutGaps(options);
  return Object.keys(startOptions).length === 0 ? undefined : { name: queuedStartName, startOptions };
}
