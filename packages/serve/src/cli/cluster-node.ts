// Runs one node of `actor cluster`, and shuts it down when the command closes stdin or exits. This is the entry point
// and not a preload, because worker threads and child processes would inherit a preload.

import { pathToFileURL } from 'node:url';

process.stdin.on('end', () => {
  const isHandled = process.emit('SIGTERM', 'SIGTERM');
  if (!isHandled) process.exit(); // the node has not started yet
});
process.stdin.resume().unref();
// A killed command reads no more output. The failed writes must not interrupt the shutdown.
for (const output of [process.stdout, process.stderr]) output.on('error', () => {});

// The application sees its own file as the entry point.
const [, entryFile = ''] = process.argv.splice(1, 2, process.argv[2] ?? '');
await import(pathToFileURL(entryFile).href);
