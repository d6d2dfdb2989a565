// Ends the process for a mistake that only the user can correct, so a stack trace would not help.

/** Prints the message and exits. By convention, the code 2 means that the command line is wrong. */
export function exitWithError(message: string, code: 1 | 2 = 1): never {
  console.error(message);
  process.exit(code);
}
