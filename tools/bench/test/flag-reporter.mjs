// A contender whose rounds report whether V8's memory reducer is on.
process.on('message', ({ kind }) => {
  if (kind === 'stop') process.exit();
  process.send({ answer: { memoryReducer: process.execArgv.includes('--no-memory-reducer') ? 0 : 1 } });
});
