// Tries this code on an export before a deploy. Handlers and steps really run, so pass only fakes.
import { fakePostgres, rehearseCommand } from '@actor/testkit';
import { app } from './app.ts';

const db = fakePostgres();
await rehearseCommand({ host: (cluster) => app(cluster, db.state, { db }) });
