// Prints a generated function as pseudo-JavaScript. The label of a statement, such as `L3`, is also its name in the ledger.
import {
  type Block,
  hasCredits,
  isCall,
  type Loop,
  racesMax,
  type Receive,
  slowTimeoutMs,
  type Statement,
  type Step,
} from './program.ts';

export const programText = (block: Block): readonly string[] => block.flatMap(linesOf);

const indented = (block: Block): readonly string[] => programText(block).map((line) => `  ${line}`);

function linesOf(statement: Statement): readonly string[] {
  switch (statement.kind) {
    case 'step':
      return [stepText(statement)];
    case 'sleep':
      return [`L${statement.line}: await sleep(${statement.ms})`];
    case 'receive':
      return [`L${statement.line}: ${receiveText(statement)}`];
    case 'child':
      return [`L${statement.line}: await child('${statement.name}', {`, ...indented(statement.body), '})'];
    case 'await':
      return [`await setTimeout(${statement.ms})`];
    case 'again':
      return ['return run.again() // the next round continues here'];
    case 'cancel':
      return ['throw run.cancel()'];
    case 'loop':
      return loopLines(statement);
    case 'try': {
      const { body, handler, finalizer } = statement;
      return [
        'try {',
        ...indented(body),
        ...(handler === undefined ? [] : ['} catch (error) {', ...indented(handler.body)]),
        ...(handler?.rethrows === true ? ['  throw error'] : []),
        ...(finalizer === undefined ? [] : ['} finally {', ...indented(finalizer)]),
        '}',
      ];
    }
    case 'all':
      return [
        statement.isSettled ? 'await allSettledThenThrow([{' : 'await Promise.all([{',
        ...statement.branches.flatMap((branch, at) => [...(at > 0 ? ['}, {'] : []), ...indented(branch)]),
        '}])',
      ];
    case 'move': {
      const { step, across, to } = statement;
      const lineAt = (side: string): string =>
        `if (${side === to ? '' : '!'}run.since(${step.changedIn})) ${stepText(step)}`;
      return [lineAt('before'), ...programText(across), lineAt('after')];
    }
    case 'race':
      return ['await Promise.race([', ...indented(statement.rivals), '])'];
    case 'branch':
      return [
        'const branch = (async () => {',
        ...indented(statement.branch),
        '})()',
        ...programText(statement.meanwhile),
        'await branch',
      ];
  }
}

function stepText(step: Step): string {
  const { undo, failure, retryMs, change } = step;
  const name = step.isNamedByTurn ? `\`${step.name} \${turn}\`` : `'${step.name}'`;
  const facts = [
    isCall(step) ? 'calls an entity' : `takes ${step.ms} ms`,
    failure,
    step.finality && `final by ${step.finality}`,
    failure === 'slow' && `timeoutMs ${slowTimeoutMs}`,
    retryMs !== undefined && `one retry after ${retryMs} ms`,
    step.isLimited && 'limit',
    step.isFirstTurnOnly === true && 'first turn only',
    undo && `undo takes ${undo.ms} ms${undo.hasOutage ? ' and has an outage' : ''}`,
    undo && isCall(step) && step.releases && `undo releases seats ${step.releases}`,
    undo && isCall(step) && step.refusals && `undo gets refusals, which are ${step.refusals}`,
    hasCredits(step) && 'credits without await',
    step.unawaited === 'tip' && 'then a tip without await',
  ].filter(Boolean);
  const read = step.usesCachedVersion ? 'versionAtStart' : 'run.version';
  const condition = ` // from version ${step.changedIn}: if (${read} >= ${step.changedIn})`;
  const changes = {
    added: `${condition}, and otherwise no step`,
    replaced: `${condition}, another bank, and the name ends in ' v${step.changedIn}'`,
    rerouted: `${condition}, another bank`,
  };
  return `L${step.line}: await step(${name}, ${facts.join(', ')})${change === undefined ? '' : changes[change]}`;
}

function receiveText({ names, ms, form }: Receive): string {
  const list = `[${names.join(', ')}]`;
  const wait = `await until(${list}, { timeoutMs: ${ms} })`;
  if (form === 'timeout') return wait;
  if (form === 'drain') return `while (${wait});`;
  const rivals = {
    race: `until(${list})`,
    'race-finally': `until(${list}).finally(…)`,
    'race-call': `(async () => await until(${list}))()`,
    'race-all': `Promise.all([until(${list}), until(${list})])`,
  };
  return `for (${racesMax} times) if (await Promise.race([${rivals[form]}, sleep(${ms})])) break`;
}

function loopLines({ turns, form, body }: Loop): readonly string[] {
  const list = `[${Array.from({ length: turns }, (_, turn) => turn).join(', ')}]`;
  if (form === 'parallel')
    return [`await Promise.all(${list}.map(async (turn) => {`, ...indented(body), '}))'];
  if (form === 'plain') return [`for (const turn of ${list}) {`, ...indented(body), '}'];
  const thrown = { collect: 'new AggregateError(errors)', rethrow: 'errors[0]', final: 'new FinalError()' };
  return [
    `for (const turn of ${list}) try {`,
    ...indented(body),
    '} catch (error) { errors.push(error) }',
    `if (errors.length > 0) throw ${thrown[form]}`,
  ];
}
