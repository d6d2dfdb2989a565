// Tries this code on an export before a deploy. Handlers and steps really run, so pass only fakes.
import { rehearseCommand } from '@actor/testkit';
import { app } from './app.ts';
import { payments } from './payments.ts'; // #if workflow

// #if workflow
const expectedCancellations = ['order.declined'];
await rehearseCommand({ host: (cluster, store) => app(cluster, store, { payments }), expectedCancellations });
// #else
await rehearseCommand({ host: app });
// #end
