// The packages of the latest release and the current ones, for the simulations that run one application on both.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as currentPackages from '../packages.mjs';
import { latestRelease, releasedPackages } from '../programs.mjs';

export type Packages = typeof currentPackages;

const folder = mkdtempSync(join(tmpdir(), 'released-'));

export const current: Packages = currentPackages;
export const released: Packages = await releasedPackages(latestRelease(), folder);
rmSync(folder, { recursive: true });
