// After a retry, the function reaches its lines at other positions of the history, so the position no longer tells which version passed a line
// first. The replays of the retried paths therefore note each read of `run.version`, and later paths get the same value at the same line.

export class VersionReads {
  /** By line, the value of its first, second and later reads. */
  readonly #values = new Map<string, number[]>();

  /**
   * Returns a function that reads the version for one path.
   * @param isFinal - whether the path's own value is fixed by its history. If not, no step has started behind the line.
   */
  reader(isFinal: () => boolean): (site: NodeJS.CallSite | undefined, own: number) => number {
    const counts = new Map<string, number>();
    return (site, own) => {
      const line = `${site?.getFileName()}:${site?.getLineNumber()}:${site?.getColumnNumber()}`;
      const nth = counts.get(line) ?? 0;
      counts.set(line, nth + 1);
      const values = this.#values.get(line) ?? [];
      if (values[nth] === undefined && isFinal()) {
        values[nth] = own;
        this.#values.set(line, values);
      }
      return values[nth] ?? own;
    };
  }
}
