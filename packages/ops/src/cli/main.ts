#!/usr/bin/env node
// The entry point of `npx @actor/ops`.

import { opsLauncher } from './launcher.ts';
import { runCli } from './process-shell.ts';

await runCli(opsLauncher);
