// The entry point of the bundles that include the engine. It reads a checkpoint from its standard input, and writes the
// reports to its standard output.

import { buffer } from 'node:stream/consumers';
import { deserialize, serialize } from 'node:v8';
import * as application from './application.ts';
import { type Checkpoint, runBothWays } from './scenario.ts';

void buffer(process.stdin)
  .then((input) => runBothWays(application, 'none', deserialize(input) as Checkpoint))
  .then((reports) => process.stdout.write(serialize({ ...reports, isRestricted: 'permission' in process })));
