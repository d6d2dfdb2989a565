// Reads the source code that V8 is running at a stack frame. The code is not read from the file on disk,
// because a loader may have transformed it.

/**
 * The sources of each workflow by script hash. All runs of the workflow share one cache, because reading a
 * source is slow. A source that could not be read is stored as undefined.
 */
const sourceCachesByWorkflow = new WeakMap<object, Map<string, string | undefined>>();

/** Returns the source of the frame's function from its start up to the frame's position, or undefined if it is not available. */
export function readSourceBeforeCallSite(site: NodeJS.CallSite, workflow: object): string | undefined {
  const sources = sourceCachesByWorkflow.get(workflow) ?? new Map<string, string | undefined>();
  sourceCachesByWorkflow.set(workflow, sources);
  const hash = site.getScriptHash();
  if (!sources.has(hash)) sources.set(hash, loadSource(hash));
  const source = sources.get(hash);
  const [line, column] = [site.getLineNumber(), site.getColumnNumber()];
  const [firstLine, firstColumn] = [site.getEnclosingLineNumber(), site.getEnclosingColumnNumber()];
  if (source === undefined || line === null || column === null || firstLine === null || firstColumn === null)
    return undefined;
  const end = site.getPosition();
  if (line === firstLine) return source.slice(end - (column - firstColumn), end);
  const lines = source.slice(0, end).split('\n');
  return lines
    .slice(firstLine - line - 1)
    .join('\n')
    .slice(firstColumn - 1);
}

/**
 * Reads the source of the script with this hash from V8's inspector, or returns undefined if that fails. The
 * inspector session opens no port, and its calls complete synchronously.
 */
function loadSource(hash: string): string | undefined {
  let scriptId: string | undefined;
  let source: string | undefined;
  try {
    // oxlint-disable-next-line no-restricted-globals, no-restricted-properties -- an import would throw on a build without the inspector
    const session = new (process.getBuiltinModule('node:inspector').Session)();
    session.connect();
    try {
      session.on('Debugger.scriptParsed', ({ params }) => {
        if (params.hash === hash) scriptId = params.scriptId;
      });
      session.post('Debugger.enable');
      if (scriptId !== undefined)
        session.post(
          'Debugger.getScriptSource',
          { scriptId },
          (_, result) => (source = result?.scriptSource),
        );
    } finally {
      session.disconnect();
    }
  } catch {
    // Node.js was built without the inspector, or its permission model denies access.
  }
  return source;
}
