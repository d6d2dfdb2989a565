// Tries this code on an export before a deploy. Handlers and steps really run, so pass only fakes.
import { fakePostgres, rehearseCommand } from '@actor/testkit';
import { app } from './app.ts';
import { payments } from './payments.ts'; // #if workflow

const db = fakePostgres();
// #if workflow
const checks = { strict: true, expectedCancellations: ['order.declined'] };
await rehearseCommand({ host: (cluster) => app(cluster, db.state, { db, payments }), ...checks });
// #else
await rehearseCommand({ host: (cluster) => app(cluster, db.state, { db }), strict: true });
// #end
