// PID 1 in a container ignores a signal that has no handler. This one exits until `serve` has installed its own.
process.on('SIGTERM', () => {
  if (process.listenerCount('SIGTERM') === 1) process.exit();
});

await import('./server.ts');
