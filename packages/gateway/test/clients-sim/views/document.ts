// The entity of the simulated application, in each of its versions. Its handlers keep changes in
// memory for a while before they are committed or rolled back, so a view that read the working state would show them.
import { type ContextOf, durable, type Intercepted, refuse } from '@actor/core';
import type { SimulatedProcess } from '@actor/testkit';
import {
  Document,
  documentIds,
  DocumentV0,
  DocumentV1,
  InternalDocument,
  isPoisoned,
  isRevoked,
  linesOf,
  recentCount,
  type Version,
} from './contract.ts';
import type { Shared } from './shared.ts';

interface State {
  lines: string[];
  filler: string;
}
type ViewContext = { readonly state: { readonly lines: readonly string[]; readonly filler: string } };
type Context = ContextOf<typeof DocumentV0, { state: State; event: string }>;

function createHandlers({ runtime, random, nodeId }: SimulatedProcess, shared: Shared) {
  const { findings, scenario } = shared;
  const add = (ctx: Context, line: string): void => {
    if (scenario.isEventSourced) ctx.record(line);
    else ctx.state.lines.push(line);
  };
  const addAndWait = (ctx: Context, line: string, waitMaxMs: number): Promise<void> => {
    add(ctx, line);
    return new Promise((resolve) => runtime.after(random.between(0, waitMaxMs), resolve));
  };
  const acknowledge = (ctx: Context, line: string, event: 'save' | 'append'): void =>
    ctx.afterCommit(() => {
      shared.historyOf(`document/${ctx.entityId}`).acknowledgeLine(line);
      findings.count(event);
      findings.count(scenario.isEventSourced ? 'recorded event' : 'changed state');
      shared.onAcknowledged();
    });
  const rollBack = (): never => {
    findings.count('outbox rollback');
    throw refuse(Document, 'declined');
  };
  async function save(ctx: Context, line: string): Promise<void> {
    await addAndWait(ctx, line, 20);
    acknowledge(ctx, line, 'save');
  }
  return {
    save,
    post: save,
    append(ctx: Context, line: string) {
      add(ctx, line);
      acknowledge(ctx, line, 'append');
    },
    async tryOut(ctx: Context, line: string) {
      findings.count('unsaved change');
      await addAndWait(ctx, line, 120);
      if (!line.startsWith('<rejected')) throw refuse(Document, 'declined');
    },
    async crash(ctx: Context, line: string) {
      await addAndWait(ctx, line, 60);
      findings.count('handler crash');
      throw new Error('This handler fails on purpose.');
    },
    async forward(ctx: Context, line: string) {
      ctx.outbox(DocumentV0, documentIds[0]).tell.receive(line);
      if (random.chance(0.7)) return;
      await addAndWait(ctx, shared.newLine('draft', 'server'), 80);
      rollBack();
    },
    async receive(ctx: Context, line: string) {
      await addAndWait(ctx, line, 80);
      if (line.startsWith('<draft')) rollBack();
      findings.count('outbox delivery');
    },
    erase: (ctx: Context) => ctx.delete(),
    async block(ctx: Context, line: string) {
      add(ctx, line);
      shared.owners.blockedOn = nodeId;
      await shared.whileBlocked();
      shared.owners.blockedOn = undefined;
      throw refuse(Document, 'declined');
    },
  };
}

/** Checks which user the request of a view carries, and delays some requests. */
function createInterceptor({ runtime, random }: SimulatedProcess, { findings }: Shared) {
  return {
    handle({ name, headers }: Intercepted, next: () => unknown): unknown {
      if (DocumentV0.methods.has(name)) return next();
      const subject = headers?.['subject'];
      findings.check(
        'interceptor',
        Document.methods.has(name) && (name === 'mine') === (subject !== undefined),
        () => `an interceptor saw the request "${name}" with the subject ${subject}`,
      );
      if (random.chance(0.5)) return next();
      return new Promise<void>((resolve) => runtime.after(random.between(0, 100), resolve)).then(next);
    },
  };
}

export function createDocument(process: SimulatedProcess, shared: Shared, version: Version) {
  const definition = {
    state: (): State => ({ lines: [], filler: shared.filler }),
    apply: shared.scenario.isEventSourced
      ? (state: State, line: string) => void state.lines.push(line)
      : undefined,
    interceptors: shared.scenario.hasInterceptors ? [createInterceptor(process, shared)] : undefined,
    on: createHandlers(process, shared),
  };
  if (version === 0) {
    const onStart = (): void => shared.findings.count('owner without views');
    return durable(DocumentV0, { ...definition, onStart });
  }
  const views = {
    last({ state }: ViewContext, count: number) {
      if (isPoisoned(state.lines)) throw new Error('This view fails on purpose.');
      return state.lines.slice(-count);
    },
    mine({ state, subject }: ViewContext & { readonly subject: string }) {
      if (isRevoked(state.lines, subject)) throw refuse(Document, 'revoked');
      return { subject, lines: linesOf(state.lines, subject) };
    },
  };
  if (version === 1)
    return durable(DocumentV1, { ...definition, views: { ...views, all: ({ state }) => state } });
  return durable(InternalDocument, {
    ...definition,
    views: {
      ...views,
      all: ({ state }) => ({ ...state, count: state.lines.length, notes: 'for the staff' }),
      recent: ({ state }) => state.lines.slice(-recentCount),
    },
  });
}
