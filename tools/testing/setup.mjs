// Runs before each test file.
import { statSync } from 'node:fs';
import { configureGlobal } from 'fast-check';

// With a fixed seed, only a code change can make a property test fail. The nightly suite passes a random one.
configureGlobal({ seed: Number(process.env.PROPERTY_SEED ?? 1) });

// Test files share their process, and some remove a folder that contains a socket. While the last result of `stat`
// describes a socket, Node.js doesn't resolve symbolic links in `realpathSync`, so the next test file would load
// second copies of linked packages. Another call of `stat` ends that.
statSync('.');
