// An entity that holds one number. It records when it acts, and as which owner: that is when it begins with a message, and when
// something that it says leaves it.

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
import { type Held, Register, type RegisterMessages } from './contract.ts';
import { counting } from './numbers.ts';
import { sleep } from './sleep.ts';

type ScribeMessages = { readonly hear: TellSpec<void> };

const Scribe: Protocol<ScribeMessages> = protocol('testkit-scribe', { hear: tell<void>() });

/** Whom the entities of its node talk to. */
export const scribe: Actor<ScribeMessages, undefined, void> = actor(Scribe, { on: { hear: () => {} } });

export interface RegisterArgs {
  readonly id: string;
  readonly life: ActorLife;
  /** Its value is kept where it outlives the actor. */
  readonly isKept: boolean;
  readonly process: SimulatedProcess;
  readonly scribe: ActorRef<typeof Scribe>;
}

interface State {
  value: number | null;
  /** What was sent to it reliably. */
  readonly added: number[];
}

/** So often an entity acts that has much to do, in milliseconds: two of them at once may have little time. */
const actMs = 8;

/** A reminder that has been due for less may be under way. */
const lateMaxMs = 2_000;

type Event = { readonly value: number } | { readonly added: number };

interface Place {
  readonly args: RegisterArgs;
  readonly state: { readonly value: number | null; readonly added: readonly number[] };
  readonly epoch: number | undefined;
}

const doubled = ({ value, ...rest }: State): State => ({ ...rest, value: value === null ? null : value * 2 });

/** What the first version has kept, as the second one has it. */
const secondVersion: Migrations = {
  1: {
    state: doubled,
    event: (event: Event): Event => ('value' in event ? { value: event.value * 2 } : event),
  },
};

/**
 * The first or the second version of the program. What they keep is the value times the version, so that whoever takes the one for the
 * other gives wrong answers.
 */
export const registerOf = (version: 1 | 2): Actor<RegisterMessages, State, RegisterArgs> =>
  actor(Register, {
    state: (_: RegisterArgs): State => ({ value: null, added: [] }),
    apply,
    migrate: version === 1 ? {} : secondVersion,
    on: {
      note(ctx, { id }) {
        begin(ctx, id);
        end(ctx, id);
      },
      async add(ctx, { id }) {
        act(ctx);
        if (ctx.args.isKept) await ctx.record({ added: id });
        else apply(ctx.state, { added: id });
        tally(ctx);
      },
      async remind(ctx, { id, afterMs }) {
        act(ctx);
        await ctx.remind(`${id}`, { afterMs }, message('add', { id }));
      },
      async reminders(ctx) {
        // An owner may have stored what a reminder brought, and crashed before it could report that.
        tally(ctx);
        const reminders = await ctx.reminders();
        const isAhead = ({ dueMs = 0 }: Reminder): boolean => dueMs > ctx.now() - lateMaxMs;
        return reminders.filter(isAhead).map(({ name }) => Number(name));
      },
      async put(ctx, { id, value, forMs, savesBeside }) {
        begin(ctx, id);
        try {
          const { calm } = ctx.args.process;
          for (let leftMs = forMs; leftMs > 0 && !calm.aborted; leftMs -= actMs) {
            await sleep(ctx, Math.min(leftMs, actMs));
            // What it says while it works leaves it only as long as it may act.
            if (ctx.args.scribe.tell.hear() === 'accepted') act(ctx);
          }
          const event = { value: value * version };
          // As programs do that have several things to keep: none may undo another.
          if (ctx.args.isKept) await Promise.all([ctx.record(event), savesBeside && ctx.save()]);
          else apply(ctx.state, event);
          if (ctx.args.scribe.tell.hear() === 'accepted') act(ctx);
          return held(ctx, version);
        } finally {
          end(ctx, id);
        }
      },
      get(ctx, { id }) {
        begin(ctx, id);
        // An owner that is lost may have written what it could not tell of any more.
        if (ctx.args.isKept) tally(ctx);
        end(ctx, id);
        return held(ctx, version);
      },
      async erase(ctx, { id }) {
        begin(ctx, id);
        try {
          // What has been done stays done, though nothing tells of it any more.
          tally(ctx);
          if (ctx.args.isKept) await ctx.delete();
          else ctx.state.value = null;
          return { value: null, state: nameOf(ctx) };
        } finally {
          end(ctx, id);
        }
      },
      compute(ctx, { ms }) {
        act(ctx);
        ctx.args.process.runtime.work(ms);
      },
      count: counting(begin, end),
    },
  });

function apply(state: State, event: Event): void {
  if ('value' in event) state.value = event.value;
  else state.added.push(event.added);
}

const nameOf = ({ args }: Place): string => (args.isKept ? args.id : args.life);

function held(place: Place, version: number): Held {
  const { value } = place.state;
  return { value: value === null ? null : value / version, state: nameOf(place) };
}

function tally(place: Place): void {
  const { args, state } = place;
  args.process.record({ kind: 'holds', state: nameOf(place), ids: [...state.added] });
}

function act({ args, epoch }: Place): void {
  const { id: entity, life, process } = args;
  process.record({ kind: 'acted', entity, epoch, life });
}

function begin(place: Place, id: number): void {
  const { process } = place.args;
  act(place);
  process.record({ kind: 'received', id, process: process.id, by: place.args.life });
}

function end({ args }: Place, id: number): void {
  args.process.record({ kind: 'processed', id });
}
