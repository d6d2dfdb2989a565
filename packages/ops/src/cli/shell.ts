// What a command needs of the process that it runs in, so that it can be tried without one.

export interface Shell {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Undefined where the output goes into a file or a pipe. */
  readonly screen: Screen | undefined;
  /** Aborted when the user wants it to end, or nobody reads the output any more. */
  readonly signal: AbortSignal;
  print(text: string): void;
  /** For what is not the answer: mistakes, progress. */
  say(text: string): void;
  /** Asks a yes/no question. Undefined where the input is not a terminal. */
  readonly confirm?: ((question: string) => Promise<boolean>) | undefined;
}

export interface Screen {
  readonly columns: number;
  readonly rows: number;
  readonly hasColours: boolean;
  /** Keys come one by one, without echo, until the returned function is called. */
  onKey(listener: (key: string) => void): () => void;
  onResize(listener: () => void): () => void;
}

/** What the command ends with; see `--help`. */
export const exitCode = { fine: 0, trouble: 1, mistake: 2, noAnswer: 3, interrupted: 130 } as const;

/** Why a command can't do what it should, in one line for the user. */
export class Failure extends Error {
  readonly exitCode: number;

  constructor(message: string, code: number) {
    super(message);
    this.exitCode = code;
  }
}

export const mistake = (why: string): Failure => new Failure(`${why} See --help.`, exitCode.mistake);
