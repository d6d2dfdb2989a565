// Rehearses the faulty shop on the file that is its argument.

import { fakePostgres, rehearseCommand } from '@actor/testkit';
import { shop } from './shop.ts';

const db = fakePostgres();
await rehearseCommand({ host: (cluster) => shop('faulty')(cluster, db.state) });
