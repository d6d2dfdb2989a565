// Tries this code on an export before a deploy. Handlers and steps really run, so pass only fakes.
import { fakePostgres, rehearseCommand } from '@actor/testkit';
import { app } from './app.ts';
import { payments } from './payments.ts'; // #if workflow

const db = fakePostgres();
// #if workflow
const expectedCancellations = ['order.declined'];
await rehearseCommand({ host: (cluster) => app(cluster, db.state, { db, payments }), expectedCancellations });
// #else
await rehearseCommand({ host: (cluster) => app(cluster, db.state, { db }) });
// #end
