// Serves the export requests that have reached the node which reads the data. An export is one attempt: it lives in this
// node's memory from its first page to its last, and its cursors are valid nowhere else.

import { ActorError, type NodeId, type Runtime } from '@actor/core';
import { newMessageId } from '@actor/core/internal';
import { Semaphore, withTimeout } from '@actor/core/plugin';
import { ExportAttempt, exportIdleMaxMs } from './export-attempt.ts';
import { openExportSource } from './export-source.ts';
import type { MemberReports } from './member-reports.ts';
import type { ExportPage, ExportRequest, TransferScope } from './requests.ts';
import { transferRefused } from './stored-type.ts';

export interface ExportServiceOptions {
  readonly config: {
    readonly clusterName: string;
    readonly nodeId: NodeId;
    readonly runtime: Runtime;
    readonly maintenance: boolean;
  };
  /** Aborts when the stores begin to stop. */
  readonly stopSignal: AbortSignal;
  readonly collectReports: () => Promise<MemberReports>;
  readonly createScope: (reports: MemberReports, ownedType: string | undefined) => TransferScope;
  readonly shardCountOf: (type: string) => number | undefined;
}

interface Cursor {
  readonly node: NodeId;
  readonly attempt: string;
  readonly page: number;
}

interface OpenExport {
  readonly attempt: ExportAttempt;
  readonly request: ExportRequest;
  readonly summary: Pick<ExportPage, 'clusterName' | 'isConsistent' | 'unhostedTypes' | 'outlines'>;
  /** The fingerprint of the members, if the export began in maintenance mode. */
  readonly fingerprint: string | undefined;
}

const openExportsMax = 4;
const waitingExportsMax = 1_000;
/** How long an export waits for others to end. It is below the timeout of a forwarded request. */
const waitMaxMs = 40_000;

/** Returns undefined for a cursor that no attempt has issued. */
export function parseCursor(text: string | undefined): Cursor | undefined {
  try {
    const cursor = JSON.parse(text ?? '{}') as Cursor;
    return typeof cursor.node === 'string' && Number.isSafeInteger(cursor.page) ? cursor : undefined;
  } catch {
    return undefined;
  }
}

export class ExportService {
  readonly #options: ExportServiceOptions;
  readonly #exports = new Map<string, OpenExport>();
  readonly #permits = new Semaphore(openExportsMax, {
    waitingMax: waitingExportsMax,
    createError: busyError,
  });

  constructor(options: ExportServiceOptions) {
    this.#options = options;
  }

  async readPage(request: ExportRequest): Promise<ExportPage> {
    const { nodeId: node, clusterName } = this.#options.config;
    const { attempt: id = '', page = 0 } =
      request.cursor === undefined
        ? { attempt: await this.#open(request) }
        : (parseCursor(request.cursor) ?? {});
    const open = this.#exports.get(id);
    if (request.isCancel === true) {
      await open?.attempt.end();
      return { clusterName, isConsistent: false, lines: [] };
    }
    if (open === undefined || !open.attempt.hasPage(page))
      throw cannotContinue(
        `it has ended, its node has restarted, or it was idle for ${exportIdleMaxMs / 1_000} seconds`,
      );
    if (open.request.type !== request.type || open.request.id !== request.id)
      throw transferRefused('cursor: belongs to an export with another type or id.');
    const { lines, warnings, isLast } = await open.attempt.readPage(page, request.limit);
    if (open.fingerprint !== undefined) await this.#requireSameMembers(open);
    const cursor: Cursor = { node, attempt: id, page: page + 1 };
    return { ...open.summary, lines, ...(isLast ? { warnings } : { cursor: JSON.stringify(cursor) }) };
  }

  /** Resolves with the id of the new attempt. */
  async #open(request: ExportRequest): Promise<string> {
    const { config, stopSignal, collectReports, createScope, shardCountOf } = this.#options;
    const { runtime, clusterName } = config;
    const untilMs = runtime.monotonicMs() + waitMaxMs;
    const releasePermit = await this.#acquirePermit();
    try {
      const reports = await collectReports();
      if (config.maintenance && request.id === undefined)
        reports.requireMaintenance(
          'A consistent export',
          'To export a running cluster, connect to one of those nodes.',
        );
      const scope = createScope(reports, request.id === undefined ? undefined : request.type);
      const source = await openExportSource({ scope, reports, request, shardCountOf, untilMs });
      const id = newMessageId(runtime);
      const onEnd = (): void => {
        this.#exports.delete(id);
        releasePermit();
      };
      const { isConsistent, unhostedTypes, outlines } = source;
      this.#exports.set(id, {
        attempt: new ExportAttempt({ source, runtime, stopSignal, onEnd }),
        request,
        summary: { clusterName, isConsistent, unhostedTypes, outlines },
        fingerprint: reports.isInMaintenance ? reports.fingerprint : undefined,
      });
      return id;
    } catch (error) {
      releasePermit();
      throw error;
    }
  }

  async #acquirePermit(): Promise<() => void> {
    const { config, stopSignal } = this.#options;
    const acquired = this.#permits.acquire();
    try {
      const onTimeout = (): never => {
        throw busyError();
      };
      return await withTimeout(acquired, {
        runtime: config.runtime,
        timeoutMs: waitMaxMs,
        onTimeout,
        signals: [stopSignal],
      });
    } catch (error) {
      acquired.then((release) => release()).catch(() => {});
      throw error;
    }
  }

  /** A node that has run entities may have changed the data that the operator is about to move. */
  async #requireSameMembers({ attempt, fingerprint }: OpenExport): Promise<void> {
    if ((await this.#options.collectReports()).fingerprint === fingerprint) return;
    await attempt.end();
    throw cannotContinue('a node has joined, left or restarted since it began in maintenance mode');
  }
}

const cannotContinue = (why: string): ActorError =>
  transferRefused(
    `This export can't be continued, because ${why}. Delete the unfinished file, if any, and export again.`,
  );

const busyError = (): ActorError =>
  new ActorError(
    'ACTOR_STORAGE_UNAVAILABLE',
    `This node is already running ${openExportsMax} exports. Try again when one has ended.`,
    { outcome: 'none' },
  );
