// The simulation's handle to a node process, which it can start, pause, kill and send requests to.
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { ActorError, type ActorErrorCode } from '@actor/core';
import type { SubscriptionCall } from '../subscriptions/subscription.ts';
import type { Program, TicketCall } from '../tickets/ticket.ts';
import type { TransferCall } from '../transfers/transfer.ts';
import type { Failure, NodeOptions, NodeCommand, Report, Request } from './messages.ts';

const script = fileURLToPath(new URL('node.js', import.meta.url));

interface PendingRequest {
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: Error) => void;
}

export class NodeProcess {
  readonly started: Promise<void>;
  readonly program: Program;
  readonly hostsAllTypes: boolean;
  readonly #process: ChildProcess;
  readonly #waiting = new Map<number, PendingRequest>();
  #requests = 0;
  #isStarted = false;

  constructor(options: NodeOptions, onReport: (report: Report) => void) {
    this.program = options.program;
    this.hostsAllTypes = options.transfers?.hostsAllTypes === true;
    this.#process = fork(script, [JSON.stringify(options)], {
      execArgv: [],
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    this.#process.stderr?.on('data', (data) =>
      onReport({ kind: 'said', text: `${options.nodeName}: ${data}` }),
    );
    this.started = new Promise((resolve, reject) => {
      this.#process.on('message', (report: Report) => {
        if (report.kind === 'answer') this.#handleReply(report);
        else onReport(report);
        this.#isStarted ||= report.kind === 'started';
        if (report.kind === 'started') resolve();
      });
      this.#process.once('exit', () => {
        const gone = toActorError({
          code: 'ACTOR_NODE_STOPPED',
          outcome: 'unknown',
          message: 'The node process has exited.',
        });
        reject(gone);
        for (const { reject: end } of this.#waiting.values()) end(gone);
        this.#waiting.clear();
      });
    });
    this.started.catch(() => {});
  }

  get isRunning(): boolean {
    return this.#isStarted && this.#process.exitCode === null && this.#process.signalCode === null;
  }

  /**
   * Sends a command to the node.
   * @throws ActorError with the outcome that the node reports.
   */
  ask(order: NodeCommand): Promise<unknown> {
    this.#requests += 1;
    const request: Request = { id: this.#requests, order };
    return new Promise((resolve, reject) => {
      this.#waiting.set(request.id, { resolve, reject });
      this.#process.send(
        request,
        (error) => error && this.#handleReply({ id: request.id, failure: notDelivered }),
      );
    });
  }

  call(call: TicketCall): Promise<unknown> {
    return this.ask({ what: call.f === 'change' ? 'change' : 'query', call });
  }

  callSubscription(call: SubscriptionCall): Promise<unknown> {
    return this.ask({ what: 'subscription', call });
  }

  callAccounts(call: TransferCall): Promise<unknown> {
    return this.ask({ what: 'transfer', call });
  }

  pause(): void {
    this.#process.kill('SIGSTOP');
  }

  resume(): void {
    this.#process.kill('SIGCONT');
  }

  async kill(): Promise<void> {
    if (this.#process.exitCode !== null || this.#process.signalCode !== null) return;
    this.#process.kill('SIGKILL');
    await once(this.#process, 'exit');
  }

  #handleReply({
    id,
    value,
    failure,
  }: Pick<Report & { readonly kind: 'answer' }, 'id' | 'value' | 'failure'>): void {
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    if (failure === undefined) waiting?.resolve(value);
    else waiting?.reject(toActorError(failure));
  }
}

const notDelivered: Failure = {
  code: 'ACTOR_NODE_STOPPED',
  outcome: 'none',
  message: 'The node process has exited.',
};

const toActorError = ({ code, outcome, message }: Failure): ActorError =>
  new ActorError(code as ActorErrorCode, message, { outcome });
