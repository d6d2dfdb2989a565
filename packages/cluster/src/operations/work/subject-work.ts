// Finds a subject's work or the failed work in the whole cluster, and erases the former, one bounded page at a time. All progress is in the cursor, so
// the functions of the cluster and the commands of the CLI only loop over pages.
//
// A search never ends early: every member must reply, and every known entity type must have a host. Only a list of
// failed work may name its gaps instead. A pass is one run through all scans. Work can move behind a pass, so an
// erasure ends only after two passes in a row have found nothing.

import { ActorError, isActorError, type Member, type NodeId, type Runtime } from '@actor/core';
import { subjectOptions } from '@actor/core/internal';
import { backoffMs, optionRules as rules, optionsError, OptionTable, pause } from '@actor/core/plugin';
import type { PendingWork, WorkPage } from '../../entity-engine/context/pending-work.ts';
import { type NodeOffer, NodeWork, type NodeWorkOptions, type ScanRequest } from './node-work.ts';
import { planScans } from './work-plan.ts';

/** The options of `findWork` and `eraseWork`. */
export interface WorkOptions {
  /**
   * How long to retry while a node, a store or the undo of a run holds up the search, in milliseconds.
   * @defaultValue 60_000
   */
  readonly timeoutMs?: number | undefined;
  /**
   * The entity types that may lack a host, because the application has retired them. Their reminders and runs are left out.
   * @defaultValue none
   */
  readonly exceptTypes?: readonly string[] | undefined;
  /** Stops the search after the current page. */
  readonly signal?: AbortSignal | undefined;
}

/** A request for one page. @experimental */
export interface WorkRequest extends Omit<WorkOptions, 'signal'> {
  /** Required, except in a list of failed work. */
  readonly subject?: string | undefined;
  /** Lists only failed reminders, dead letters, queued inputs that can't start, and stuck runs. */
  readonly isFailed?: boolean | undefined;
  /** Lists only the failed work of this entity type. */
  readonly type?: string | undefined;
  /** Lists only the dead letters among the failed work. */
  readonly onlyDeadLetters?: boolean | undefined;
  /** Makes a list of failed work skip the nodes, stores and types that it can't search, and report them in `gaps`. */
  readonly allowsGaps?: boolean | undefined;
  /** The `next` field of the previous page. */
  readonly after?: string | undefined;
}

interface SearchPage extends WorkPage {
  /** A sentence for each node, store or type that this page has skipped. */
  readonly gaps?: readonly string[] | undefined;
}

export interface SubjectWorkOptions extends NodeWorkOptions {
  readonly runtime: Runtime;
  readonly incarnation: () => ReturnType<NodeWorkOptions['incarnation']> & {
    members(): readonly Member[];
    askPeer(nodeId: NodeId, name: string, question: object, timeoutMs: number): Promise<unknown>;
  };
}

interface Cursor {
  /** The key of the current scan, and its own cursor. */
  key: string;
  after?: string | undefined;
  /** The time that failed attempts have taken since the last progress. */
  failedMs: number;
  pass: number;
  /** The latest pass that has found work, or 0. */
  foundInPass: number;
  /** The nodes that a list with gaps has skipped, so that its later pages don't wait for them again. */
  skipped?: readonly NodeId[] | undefined;
}

const workOptions: OptionTable<WorkOptions, 'signal'> = new OptionTable({
  timeoutMs: { rule: rules.duration(1), default: 60_000 },
  exceptTypes: { rule: rules.listOf(rules.string), default: [] },
  signal: { rule: rules.signal },
});

/** The names of the requests that nodes send to each other. */
export const workRequestNames: readonly string[] = ['workOffer', 'workScan'];

/** A page starts no further scan once it has reached one of these. */
const [pageItemsMax, pageMaxMs] = [100, 2_000];
const offerTimeoutMs = 3_000;
const callTimeoutMs = 10_000;
const scanTimeoutMs = 30_000;
const retryDelayMs = 500;
/** With the pauses between them, the passes that may find work take about 45 seconds. */
const passesMax = 12;
const passBackoff = { minMs: 50, maxMs: 10_000 };
const stoppingCodes: readonly string[] = ['ACTOR_NODE_STOPPED', 'ACTOR_NODE_NOT_STARTED', 'ACTOR_TERMINATED'];

const isTransient = (error: unknown): boolean =>
  isActorError(error) && (error.retryable || stoppingCodes.includes(error.code));

export class SubjectWork {
  readonly #options: SubjectWorkOptions;
  readonly #local: NodeWork;

  constructor(options: SubjectWorkOptions) {
    this.#options = options;
    this.#local = new NodeWork(options);
  }

  /** Goes through all pages. An erasure yields nothing, so it is complete when the first `next()` resolves. */
  async *all(subject: string, erases: boolean, options?: WorkOptions): AsyncIterableIterator<PendingWork> {
    const { signal, ...settings } = workOptions.read(options);
    let after: string | undefined;
    do {
      signal?.throwIfAborted();
      const page = await this.page({ ...settings, subject, after }, erases);
      if (!erases) yield* page.items;
      after = page.next;
    } while (after !== undefined);
  }

  async page(request: WorkRequest, erases: boolean): Promise<SearchPage> {
    const gaps = request.allowsGaps === true && request.isFailed === true && !erases ? [] : undefined;
    const page = await this.#readPage(request, erases, gaps);
    return gaps === undefined ? page : { ...page, gaps };
  }

  /** @param gaps - If it is given, it receives what doesn't reply, and the search goes on without that. */
  async #readPage(request: WorkRequest, erases: boolean, gaps: string[] | undefined): Promise<WorkPage> {
    const { runtime, incarnation } = this.#options;
    const { subject } = subjectOptions.read({ subject: request.subject });
    // A missing subject must not select the work that has none.
    const isFailed = request.isFailed === true && !erases;
    const type = isFailed ? request.type : undefined;
    if (subject === undefined && !isFailed) throw optionsError([{ path: 'subject', message: 'is missing' }]);
    const { timeoutMs, exceptTypes } = workOptions.read({
      timeoutMs: request.timeoutMs,
      exceptTypes: request.exceptTypes,
    });
    const cursor = parseCursor(request.after);
    const items: PendingWork[] = [];
    const pageEndMs = runtime.monotonicMs() + pageMaxMs;
    let progressMs = runtime.monotonicMs();
    try {
      const offers = await this.#collectOffers(cursor, gaps);
      for (const { key, nodeId, stage, name } of planScans(offers, exceptTypes, type, gaps)) {
        if (key < cursor.key || (isFailed && request.onlyDeadLetters === true && stage !== 'messages'))
          continue;
        if (key > cursor.key) Object.assign(cursor, { key, after: undefined });
        do {
          const scan = {
            stage,
            name,
            subject,
            isFailed,
            erases,
            after: cursor.after,
            timeoutMs: callTimeoutMs,
          };
          const page = await this.#scan(nodeId, scan, gaps);
          items.push(...page.items.filter((item) => (type ?? item.type) === item.type));
          if (page.items.length > 0) cursor.foundInPass = cursor.pass;
          // The space sorts between this key and the next.
          Object.assign(cursor, {
            key: page.next === undefined ? `${key} ` : key,
            after: page.next,
            failedMs: 0,
          });
          progressMs = runtime.monotonicMs();
          if (items.length >= pageItemsMax || progressMs > pageEndMs)
            return { items, next: JSON.stringify(cursor) };
        } while (cursor.after !== undefined);
      }
    } catch (error) {
      // This throws if this node has stopped, which no retry can outlast.
      incarnation();
      cursor.failedMs += runtime.monotonicMs() - progressMs + retryDelayMs;
      if (!isTransient(error) || cursor.failedMs > timeoutMs) throw error;
      // The failed scan may have erased something.
      cursor.foundInPass = cursor.pass;
      await pause(runtime, retryDelayMs);
      return { items, next: JSON.stringify(cursor) };
    }
    return { items, next: erases ? await this.#startNextPass(cursor) : undefined };
  }

  /** Serves a request of another node. */
  answer(name: string, question: object): Promise<unknown> {
    return name === 'workOffer' ? this.#local.offer() : this.#local.scan(question as ScanRequest);
  }

  async #startNextPass({ pass, foundInPass }: Cursor): Promise<string | undefined> {
    if (pass >= foundInPass + 2) return undefined;
    if (foundInPass >= passesMax) {
      const why = `The subject still had work after ${passesMax} passes. Either the application keeps creating it, or a receiver doesn't handle a message that a run or an entity waits for. List the work, remove the cause, and erase again.`;
      throw new ActorError('ACTOR_ASK_TIMEOUT', why);
    }
    await pause(this.#options.runtime, backoffMs(passBackoff, foundInPass === pass ? pass : 1));
    return JSON.stringify({ key: '', failedMs: 0, pass: pass + 1, foundInPass } satisfies Cursor);
  }

  /** Asks every member, this node first, because only a node itself knows which stores it has. */
  async #collectOffers(cursor: Cursor, gaps: string[] | undefined): Promise<ReadonlyMap<NodeId, NodeOffer>> {
    const { nodeId: self, incarnation } = this.#options;
    const nodeIds = new Set([
      self,
      ...incarnation()
        .members()
        .map(({ nodeId }) => nodeId)
        .toSorted(),
    ]);
    const offers = [...nodeIds].map(async (nodeId) => {
      if (gaps !== undefined && cursor.skipped?.includes(nodeId) === true) return [];
      try {
        return [[nodeId, (await this.#ask(nodeId, 'workOffer', {}, offerTimeoutMs)) as NodeOffer] as const];
      } catch (cause) {
        // The request has no arguments, so only a node that doesn't know it finds it invalid.
        const isOld = isActorError(cause, 'ACTOR_CONFIG_INVALID');
        const why = isOld
          ? `Node ${nodeId} runs the previous release, which can't search for work. Finish the deploy, and try again.`
          : `Node ${nodeId} is unavailable, so the work that only it can list is unknown.`;
        if (gaps === undefined || nodeId === self || !(isOld || isTransient(cause)))
          throw isOld ? new ActorError('ACTOR_PROTOCOL_MISMATCH', why, { cause }) : cause;
        gaps.push(why);
        cursor.skipped = [...(cursor.skipped ?? []), nodeId];
        return [];
      }
    });
    return new Map((await Promise.all(offers)).flat());
  }

  async #scan(nodeId: NodeId, scan: ScanRequest, gaps: string[] | undefined): Promise<WorkPage> {
    try {
      return (await this.#ask(nodeId, 'workScan', scan, scanTimeoutMs)) as WorkPage;
    } catch (error) {
      if (gaps === undefined || !isTransient(error)) throw error;
      const work = scan.stage === 'messages' ? 'dead letters in the store' : scan.stage;
      gaps.push(`Some ${work} of "${scan.name}" are unknown (${(error as ActorError).code}).`);
      return { items: [] };
    }
  }

  #ask(nodeId: NodeId, name: string, question: object, timeoutMs: number): Promise<unknown> {
    const { nodeId: self, incarnation } = this.#options;
    return nodeId === self
      ? this.answer(name, question)
      : incarnation().askPeer(nodeId, name, question, timeoutMs);
  }
}

function parseCursor(text: string | undefined): Cursor {
  if (text === undefined) return { key: '', failedMs: 0, pass: 1, foundInPass: 0 };
  try {
    const cursor = JSON.parse(text) as Cursor;
    const numbers = [cursor.failedMs, cursor.pass, cursor.foundInPass];
    const hasList = Array.isArray(cursor.skipped ?? []);
    if (typeof cursor.key === 'string' && numbers.every(Number.isFinite) && hasList) return cursor;
  } catch {
    // The error below covers this case too.
  }
  throw optionsError([{ path: 'after', message: 'must be the "next" field of a page' }]);
}
