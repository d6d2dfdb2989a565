// Clients that exercise every part of the cluster. Each makes sequential calls through a random running node.
import { setTimeout as pause } from 'node:timers/promises';
import { isActorError } from '@actor/core';
import type { RandomStream } from '@actor/core/testkit';
import type { SubscriptionClients } from '../subscriptions/subscription-clients.ts';
import type { TicketClients } from '../tickets/ticket-clients.ts';
import type { TransferClients } from '../transfers/transfer-clients.ts';
import type { BuyerClients } from './buyer-clients.ts';
import type { EntityReply, Task } from './messages.ts';
import type { NodeProcess } from './node-process.ts';
import type { Invariants } from './invariants.ts';

export interface ClientsOptions {
  readonly count: number;
  readonly random: RandomStream;
  readonly kinds: readonly Kind[];
  /** The fraction of writes that are large enough to trigger log snapshots quickly. */
  readonly largeShare: number;
  readonly invariants: Invariants;
  readonly buyers?: BuyerClients;
  readonly tickets: TicketClients;
  readonly subscriptions: SubscriptionClients;
  readonly transfers: TransferClients;
  /** Returns the running nodes. */
  readonly nodes: () => readonly NodeProcess[];
}

type Kind = Task['what'];
/** The kinds of call that need only consensus, and no state store. */
export const consensusKinds: readonly Kind[] = ['write', 'read', 'lock'];
export const ticketKinds: readonly Kind[] = ['change', 'query'];
export const allKinds: readonly Kind[] = [...consensusKinds, 'put', 'get', 'record', 'buy', ...ticketKinds];

const keys = ['1', '2', '3', '4'];
const callIntervalMs = 20;
const largeBytes = 900_000;

export class Clients {
  readonly #options: ClientsOptions;
  readonly #stopController = new AbortController();
  readonly #working: Promise<unknown>;
  /** The start time of the last successful call of each kind. */
  readonly #succeededMs = new Map<Kind, number>();
  #values = 0;

  constructor(options: ClientsOptions) {
    this.#options = options;
    this.#working = Promise.all(Array.from({ length: options.count }, (_, client) => this.#work(client)));
  }

  /** Returns the kinds of call that have had no success among the calls started since `ms`. */
  missingSince(ms: number): readonly Kind[] {
    return this.#options.kinds.filter((kind) => (this.#succeededMs.get(kind) ?? -Infinity) < ms);
  }

  get calls(): number {
    return this.#options.invariants.recorder.operations.length / 2;
  }

  /** Stops the clients, and resolves when their last calls have finished. */
  async stop(): Promise<void> {
    this.#stopController.abort();
    await this.#working;
  }

  async #work(client: number): Promise<void> {
    const { nodes, kinds, random: all } = this.#options;
    const random = all.fork(`client ${client}`);
    while (!this.#stopController.signal.aborted) {
      const running = nodes();
      const kind = random.pick(kinds);
      const sinceMs = performance.now();
      const isServed = running.length > 0 && (await this.#call(client, kind, random, random.pick(running)));
      if (isServed) this.#succeededMs.set(kind, Math.max(sinceMs, this.#succeededMs.get(kind) ?? 0));
      await pause(callIntervalMs);
    }
  }

  /** Makes one call, and returns whether it succeeded. */
  async #call(client: number, kind: Kind, random: RandomStream, node: NodeProcess): Promise<boolean> {
    const { invariants, largeShare } = this.#options;
    const key = random.pick(keys);
    const value = (this.#values += 1);
    const entity = `${kind === 'record' ? 'ledger' : 'register'}/${key}`;
    const shown = invariants.epochOf(entity);
    const see = (seen: unknown): EntityReply => {
      invariants.checkReply(entity, seen as EntityReply, shown);
      return seen as EntityReply;
    };
    const process = client;
    try {
      switch (kind) {
        case 'put': {
          const put = async () => see(await node.ask({ what: 'put', key, value }));
          const usesTransaction = Number(key) % 2 === 0;
          const saved = invariants.recorder.call({ process, f: 'put', key: entity, value }, put);
          await (usesTransaction
            ? this.#trackOutcome(saved, (isDone) => invariants.written(value, isDone))
            : saved);
          return true;
        }
        case 'get':
          await invariants.recorder.call({ process, f: 'get', key: entity }, async () => {
            return see(await node.ask({ what: 'get', key })).value;
          });
          return true;
        case 'record':
          await this.#trackOutcome(node.ask({ what: 'record', key: `${client}-${key}`, value }), (isDone) =>
            invariants.recorded(value, isDone),
          );
          return true;
        case 'write': {
          const paddingBytes = random.chance(largeShare) ? largeBytes : 0;
          await invariants.recorder.call({ process, f: 'put', key: `group/${key}`, value }, () =>
            node.ask({ what: 'write', key, value, paddingBytes }),
          );
          return true;
        }
        case 'read':
          await invariants.recorder.call({ process, f: 'get', key: `group/${key}` }, () =>
            node.ask({ what: 'read', key }),
          );
          return true;
        case 'change':
        case 'query':
          await this.#options.tickets[kind](node, random);
          return true;
        case 'subscription':
          await this.#options.subscriptions.step(node, random);
          return true;
        case 'transfer':
          await this.#options.transfers.step(node, random);
          return true;
        case 'buy':
          await this.#options.buyers?.step(node, random);
          return true;
        case 'lock':
          await node.ask({ what: 'lock', key, forMs: random.below(200) });
          return true;
      }
    } catch (error) {
      if (!isActorError(error)) throw error;
      return false;
    }
  }

  /** Reports a change's outcome to `tell`, unless the outcome is unknown. */
  async #trackOutcome(change: Promise<unknown>, tell: (isDone: boolean) => void): Promise<void> {
    try {
      await change;
      tell(true);
    } catch (error) {
      if (isActorError(error) && error.outcome === 'none') tell(false);
      throw error;
    }
  }
}
