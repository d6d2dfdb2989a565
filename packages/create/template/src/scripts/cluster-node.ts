// Runs the application for the `cluster` script, and shuts it down when the script closes stdin or exits.

process.stdin.on('end', () => {
  const isHandled = process.emit('SIGTERM', 'SIGTERM');
  if (!isHandled) process.exit(); // the node has not started yet
});
process.stdin.resume().unref();
// A killed script reads no more output. The failed writes must not interrupt the shutdown.
for (const output of [process.stdout, process.stderr]) output.on('error', () => {});

await import('../main.ts');
