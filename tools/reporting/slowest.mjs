// A Vitest reporter that lists the slowest test files after a run. `SLOWEST_FILES` sets their number.
const shown = Number(process.env.SLOWEST_FILES ?? 12);

// oxlint-disable-next-line import/no-default-export -- Vitest requires a default export
export default class Slowest {
  onTestRunEnd(modules) {
    const slowest = modules
      .map((module) => ({ module, ms: module.diagnostic().duration }))
      .sort((a, b) => b.ms - a.ms)
      .slice(0, shown);
    if (slowest.length < 2) return;
    const lines = slowest.map(
      ({ module, ms }) =>
        `${(ms / 1_000).toFixed(1).padStart(7)} s  ${module.project.name} ${module.relativeModuleId}`,
    );
    console.log(`\nThe slowest files:\n${lines.join('\n')}\n`);
  }
}
