// `workflows`: how many runs are in each state, and which are stuck; or retries or cancels one run.

import type { CallOutcome } from '@actor/cluster';
import { type Panel, text } from '../page/panel.ts';
import { statusInWords, workflowPanel } from '../page/workflows.ts';
import type { Command } from './arguments.ts';
import type { Endpoint } from './endpoint.ts';
import { exitCode, Failure, type Shell } from './shell.ts';
import { endless, panelLines, plain } from './text.ts';

export async function workflows(command: Command, endpoint: Endpoint, shell: Shell): Promise<number> {
  if (command.run !== undefined) return act(command.run, command, endpoint, shell);
  const snapshot = await endpoint.look();
  const { workflows: all = [] } = snapshot;
  const troubled = all.filter(({ runs }) => runs['stuck'] !== 0);
  const stuck: Readonly<Record<string, unknown>>[] = [];
  try {
    for (const { kind } of troubled) {
      const { items } = await endpoint.askConsole('find', {
        kind,
        where: { state: 'stuck' },
        orderBy: 'since',
        descending: true,
      });
      for (const { id, fields } of items)
        stuck.push({
          workflow: kind,
          id,
          since: (fields['since'] as { $date?: string } | undefined)?.$date,
          step: fields['step'],
          error: fields['error'],
        });
    }
  } catch (error) {
    // The numbers need fewer rights.
    if (!(error instanceof Failure)) throw error;
    shell.say(`The stuck runs are not listed: ${plain(error.message)}\n`);
  }
  const names = ['workflow', 'id', 'since', 'step', 'error'];
  const list: Panel = {
    ...{
      id: 'workflows',
      title: 'Stuck runs',
      summary: 'the latest of each workflow',
      columns: names.map(text),
    },
    rows: stuck.map((one) => ({ cells: names.map((name) => plain(one[name]) || '–') })),
  };
  const panels = [workflowPanel(snapshot), ...(stuck.length > 0 ? [list] : [])];
  const lines = panels.map((panel) => panelLines(panel, shell.screen ?? endless).join('\n'));
  shell.print(`${command.isJson ? JSON.stringify({ workflows: all, stuck }) : lines.join('\n\n')}\n`);
  if (stuck.length > 0 || troubled.some(({ runs }) => runs['stuck'] !== undefined)) return exitCode.trouble;
  if (troubled.length === 0) return exitCode.fine;
  throw new Failure('The store has not counted the runs yet: ask again.', exitCode.noAnswer);
}

async function act(
  { action, kind, id, why }: NonNullable<Command['run']>,
  { isJson }: Command,
  endpoint: Endpoint,
  shell: Shell,
): Promise<number> {
  const payload = why === undefined ? undefined : { why };
  const outcome: CallOutcome = await endpoint.askConsole('call', {
    kind,
    id,
    confirm: id,
    message: `workflow-${action}`,
    payload,
  });
  const refusal: unknown =
    outcome.kind === 'failed' && Reflect.get(Object(outcome.details) as object, 'message');
  if (typeof refusal === 'string') throw new Failure(plain(refusal), exitCode.mistake);
  if (outcome.kind === 'failed')
    throw new Failure(
      `${outcome.why}${outcome.mayHaveRun ? ' It may have happened; it is safe to repeat.' : ''}`,
      exitCode.noAnswer,
    );
  const status = (outcome.kind === 'answered' ? outcome.answer : {}) as { readonly state?: string };
  const words = `The run ${kind}/${id} ${statusInWords(status)}.`;
  shell.print(`${isJson ? JSON.stringify(status) : plain(words)}\n`);
  return status.state === 'new' ? exitCode.trouble : exitCode.fine;
}
