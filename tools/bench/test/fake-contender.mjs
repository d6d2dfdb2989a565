// A contender that completes one operation per millisecond. Its rounds report their number, and whether V8's memory
// reducer is on. In the workload `ownWarmUp`, its setup includes a warm-up that is cut short.
const memoryReducer = process.execArgv.includes('--no-memory-reducer') ? 0 : 1;
let round = 0;
process.on('message', ({ kind, assignment }) => {
  if (kind === 'stop') process.exit();
  if (kind === 'round') process.send({ answer: { memoryReducer, perSecond: 1_000, round: ++round } });
  else process.send({ answer: assignment.workload === 'ownWarmUp' ? { completed: 3, wanted: 8 } : {} });
});
