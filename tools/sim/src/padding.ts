/** Makes a state so large that `replicatedState()` writes its changes as patches. */
export const padding: string = Array.from({ length: 600 }, (_, at) => at).join();
