// Reads the CPU time of all processes below this one, such as nodes and a database server with its backends.
// It needs Linux, because other systems have no /proc.
import { readdirSync, readFileSync } from 'node:fs';

/** The unit of the times in /proc/PID/stat. */
const tickMs = 10;

interface ProcessInfo {
  readonly pid: string;
  readonly parent: string;
  /** The CPU time of the children that have exited. */
  readonly exitedMs: number;
}

/** Returns undefined if the process or thread has exited since it was listed. */
function unlessExited<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ESRCH') return undefined;
    throw error;
  }
}

function readProcess(pid: string): ProcessInfo {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  // The name, in parentheses, may contain spaces. See proc(5) for the fields that follow it.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return { pid, parent: fields[1] ?? '', exitedMs: (Number(fields[13]) + Number(fields[14])) * tickMs };
}

/** Sums the scheduler's nanosecond counters, because ticks are too coarse for a short round. */
function threadsMs(pid: string): number {
  let nanoseconds = 0;
  for (const thread of unlessExited(() => readdirSync(`/proc/${pid}/task`)) ?? []) {
    const counters = unlessExited(() => readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'));
    nanoseconds += Number(counters?.split(' ')[0] ?? 0);
  }
  return nanoseconds / 1e6;
}

/** Returns the CPU time that the descendants of this process have used, or undefined if it is not available. */
export function descendantsProcessorMs(): number | undefined {
  if (process.platform !== 'linux') return undefined;
  const all = readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .flatMap((pid) => unlessExited(() => readProcess(pid)) ?? []);
  const belowMs = (root: string): number =>
    all
      .filter(({ parent }) => parent === root)
      .reduce((sum, { pid, exitedMs }) => sum + threadsMs(pid) + exitedMs + belowMs(pid), 0);
  return belowMs(String(process.pid));
}
