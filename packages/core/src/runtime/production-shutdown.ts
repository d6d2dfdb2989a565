// The default shutdown of a process that receives a signal. A deploy in a test uses it too.

export const productionShutdown = { drainMs: 5_000, deadlineMs: 20_000 } as const;
