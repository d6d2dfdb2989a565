// `pnpm bench NAME`: runs a program that has its own options, or else a section of `main.ts`.
import { programNames } from './programs.ts';

const name = process.argv[2] ?? '';
if (programNames.includes(name)) {
  process.argv.splice(2, 1);
  await import(`./${name}/main.js`);
} else await import('./main.js');
