// The objects that the parts of one discovery share.

import type { Logger, Runtime } from '@actor/core';
import type { AgentClient } from './agent-client.ts';
import type { KnownNodes } from './known-nodes.ts';
import type { ConsulSettings } from './options.ts';

export interface Components {
  readonly client: AgentClient;
  readonly known: KnownNodes;
  readonly settings: ConsulSettings;
  readonly runtime: Runtime;
  readonly logger: Logger;
}
