#!/usr/bin/env node
// The entry point of `npx @actor/ops`.

import { runCli } from './index.ts';
import { opsLauncher } from './launcher.ts';

await runCli(opsLauncher);
