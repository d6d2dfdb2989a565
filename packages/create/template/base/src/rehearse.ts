// Tries this code on an export before a deploy. Handlers and steps really run, so pass only fakes.
import { rehearseCommand } from '@actor/testkit';
import { app } from './app.ts';

await rehearseCommand({ host: app });
