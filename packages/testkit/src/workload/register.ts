// An entity that holds one number. It records an `acted` event with its ownership epoch whenever it starts
// handling a message or sends one.

import {
  type Actor,
  actor,
  type ActorRef,
  message,
  type Migrations,
  type Protocol,
  protocol,
  type Reminder,
  tell,
  type TellSpec,
} from '@actor/core';
import type { ActorLife } from '../history.ts';
import type { SimulatedProcess } from '../simulated-process.ts';
import { type RegisterValue, Register, type RegisterMessages } from './contract.ts';
import { createCountHandler } from './count-streams.ts';
import { sleep } from './sleep.ts';
import { recordProcessed } from './worker.ts';

type ScribeMessages = { readonly hear: TellSpec<void> };

const Scribe: Protocol<ScribeMessages> = protocol('testkit-scribe', { hear: tell<void>() });

/**
 * A local actor that discards its messages. An entity sends a message to it to find out whether the entity's
 * node still holds its lease: without the lease, the send is rejected.
 */
export const scribe: Actor<ScribeMessages, undefined, void> = actor(Scribe, { on: { hear: () => {} } });

export interface RegisterArgs {
  readonly id: string;
  readonly life: ActorLife;
  /** True if the value is persisted in a store. */
  readonly isPersistent: boolean;
  readonly process: SimulatedProcess;
  readonly scribe: ActorRef<typeof Scribe>;
}

interface State {
  value: number | null;
  /** The ids of the reliable tells that were applied. */
  readonly added: number[];
}

/**
 * The interval at which a busy entity records that it is still running as the owner, in milliseconds. It is
 * short, because two owners might overlap only briefly.
 */
const ownershipRecordIntervalMs = 8;

/** How long after its due time a reminder still counts as pending, because its message may be in flight. */
const reminderLatenessMaxMs = 2_000;

type Event = { readonly value: number } | { readonly added: number };

interface RegisterContext {
  readonly args: RegisterArgs;
  readonly state: { readonly value: number | null; readonly added: readonly number[] };
  readonly epoch: number | undefined;
}

const doubleStateValue = ({ value, ...rest }: State): State => ({
  ...rest,
  value: value === null ? null : value * 2,
});

/** The migration from the stored format of version 1 to that of version 2. */
const migrationsToVersion2: Migrations = {
  1: {
    state: doubleStateValue,
    event: (event: Event): Event => ('value' in event ? { value: event.value * 2 } : event),
  },
};

/**
 * Returns version 1 or 2 of the register entity. Version 1 stores its number as it is, and version 2 stores
 * it doubled. If a migration between them is skipped, the entity replies with a wrong number, which the
 * checks detect.
 */
export const createRegister = (version: 1 | 2): Actor<RegisterMessages, State, RegisterArgs> =>
  actor(Register, {
    state: (_: RegisterArgs): State => ({ value: null, added: [] }),
    apply,
    migrate: version === 1 ? {} : migrationsToVersion2,
    on: {
      note(ctx, { id }) {
        recordReceived(ctx, id);
        recordProcessed(ctx, id);
      },
      async add(ctx, { id }) {
        recordActionAsOwner(ctx);
        if (ctx.args.isPersistent) await ctx.record({ added: id });
        else apply(ctx.state, { added: id });
        recordApplied(ctx);
      },
      async remind(ctx, { id, afterMs }) {
        recordActionAsOwner(ctx);
        await ctx.remind(`${id}`, { afterMs }, message('add', { id }));
      },
      async reminders(ctx) {
        // Record in the simulation's history which reliable tells this entity has applied. The node that ran
        // the entity before may have persisted a tell and then crashed, before it could add that tell to the
        // history.
        recordApplied(ctx);
        const reminders = await ctx.reminders();
        const isPending = ({ dueMs = 0 }: Reminder): boolean => dueMs > ctx.now() - reminderLatenessMaxMs;
        return reminders.filter(isPending).map(({ name }) => Number(name));
      },
      async put(ctx, { id, value, forMs, savesBeside }) {
        recordReceived(ctx, id);
        try {
          const { calm } = ctx.args.process;
          for (let leftMs = forMs; leftMs > 0 && !calm.aborted; leftMs -= ownershipRecordIntervalMs) {
            await sleep(ctx, Math.min(leftMs, ownershipRecordIntervalMs));
            recordIfSent(ctx);
          }
          const event = { value: value * version };
          // Record an event and save a snapshot concurrently, as an application might. Neither write may undo
          // the other.
          if (ctx.args.isPersistent) await Promise.all([ctx.record(event), savesBeside && ctx.save()]);
          else apply(ctx.state, event);
          recordIfSent(ctx);
          return readValue(ctx, version);
        } finally {
          recordProcessed(ctx, id);
        }
      },
      get(ctx, { id }) {
        recordReceived(ctx, id);
        // Record in the simulation's history which reliable tells this entity has applied. The node that ran
        // the entity before may have persisted a tell and then crashed, before it could add that tell to the
        // history.
        if (ctx.args.isPersistent) recordApplied(ctx);
        recordProcessed(ctx, id);
        return readValue(ctx, version);
      },
      async erase(ctx, { id }) {
        recordReceived(ctx, id);
        try {
          // Record the applied messages before the state is deleted, because they still count as processed.
          recordApplied(ctx);
          if (ctx.args.isPersistent) await ctx.delete();
          else ctx.state.value = null;
          return { value: null, state: getStateOwnerId(ctx) };
        } finally {
          recordProcessed(ctx, id);
        }
      },
      compute(ctx, { ms }) {
        recordActionAsOwner(ctx);
        ctx.args.process.runtime.work(ms);
      },
      count: createCountHandler<RegisterContext>(recordReceived, recordProcessed),
    },
  });

function apply(state: State, event: Event): void {
  if ('value' in event) state.value = event.value;
  else state.added.push(event.added);
}

const getStateOwnerId = ({ args }: RegisterContext): string => (args.isPersistent ? args.id : args.life);

function readValue(ctx: RegisterContext, version: number): RegisterValue {
  const { value } = ctx.state;
  return { value: value === null ? null : value / version, state: getStateOwnerId(ctx) };
}

function recordApplied(ctx: RegisterContext): void {
  const { args, state } = ctx;
  args.process.record({ kind: 'holds', state: getStateOwnerId(ctx), ids: [...state.added] });
}

function recordActionAsOwner({ args, epoch }: RegisterContext): void {
  const { id: entity, life, process } = args;
  process.record({ kind: 'acted', entity, epoch, life });
}

/** Sends a message. If it is accepted, this instance still considers itself the owner. */
function recordIfSent(ctx: RegisterContext): void {
  if (ctx.args.scribe.tell.hear() === 'accepted') recordActionAsOwner(ctx);
}

function recordReceived(ctx: RegisterContext, id: number): void {
  const { process } = ctx.args;
  recordActionAsOwner(ctx);
  process.record({ kind: 'received', id, process: process.id, by: ctx.args.life });
}
