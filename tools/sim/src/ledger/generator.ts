// Generates workflow functions. Each one is deterministic and changes between releases only in ways that the
// engine promises to handle or detect, so a wrong ledger always indicates a bug in the engine.
import type { RandomStream } from '@actor/core/testkit';
import type { Feature, Features } from './features.ts';
import type { Block, Child, Failure, Finality, Loop, MessageName, Receive, Sleep } from './program.ts';
import { type Statement, statementsOf, type Step } from './program.ts';

interface Scope {
  readonly depth: number;
  /**
   * True if the statement can run concurrently with another statement or with another iteration of itself.
   */
  readonly isConcurrent: boolean;
}

type Choice<T> = readonly [weight: number, needs: Feature | undefined, make: () => T];

const depthMax = 3;
/** A program gets no further compound statements once it has this many lines. */
const linesMax = 10;
const sharedNames = ['charge', 'pay', 'ship'];

export function generateProgram(random: RandomStream, features: Features): Block {
  const generator = new Generator(random, features);
  const block = [...generator.block({ depth: 0, isConcurrent: false }, 4), ...generator.wave()];
  const at = 1 + random.below(block.length);
  // A child outlives its round, which the model does not track, so no round may end after a child.
  const hasChild = statementsOf(block.slice(0, at)).some(({ kind }) => kind === 'child');
  return features.has('rounds') && !hasChild && random.chance(0.6)
    ? block.toSpliced(at, 0, { kind: 'again' })
    : block;
}

/**
 * Generates the function of a batch's jobs. It often has only one step, so that the jobs never leave their
 * batch.
 */
export function generateJob(random: RandomStream, features: Features): Block {
  const generator = new Generator(random, features);
  const scope = { depth: 2, isConcurrent: false };
  return [generator.step(scope), ...(random.chance(0.4) ? [] : generator.block(scope, 2))];
}

class Generator {
  readonly #random: RandomStream;
  readonly #features: Features;
  /**
   * True if the program has awaits outside of steps. Such an await takes no time in a replay, which would
   * reorder concurrent code, so they only appear in sequential code with no branch running in the background.
   */
  readonly #hasAwaits: boolean;
  #lines = 0;

  constructor(random: RandomStream, features: Features) {
    this.#random = random;
    this.#features = features;
    this.#hasAwaits = random.chance(0.5) && features.has('awaits');
  }

  block(scope: Scope, lengthMax: number): Block {
    return Array.from({ length: 1 + this.#random.below(lengthMax) }, () => this.#statement(scope));
  }

  /** Generates more parallel calls than the previous release has in flight, or nothing. */
  wave(): Block {
    if (!this.#features.has('waves') || !this.#features.has('calls') || this.#hasAwaits) return [];
    const call = { ...this.step({ depth: 1, isConcurrent: true }), prefersCall: true, change: undefined };
    return [{ kind: 'loop', turns: 8, form: 'parallel', body: [call] }];
  }

  step({ isConcurrent }: Scope): Step {
    const random = this.#random;
    const line = (this.#lines += 1);
    const change = this.#choose<Step['change']>([
      [6, undefined, () => undefined],
      [1, 'versions', () => 'added'],
      [2, 'versions', () => 'replaced'],
      [3, 'versions', () => 'rerouted'],
    ]);
    const failure = this.#choose<Failure | undefined>([
      [12, undefined, () => undefined],
      [2, 'failures', () => 'flaky'],
      [4, 'failures', () => 'outage'],
      [2, 'failures', () => 'declined'],
      [1, 'foreign-cancels', () => 'foreign-cancel'],
      [1, 'timeouts', () => 'slow'],
      [1, 'unstorable', () => 'unstorable'],
    ]);
    const undo = {
      // The timeout of a step also applies to its undo.
      ms: random.pick([0, 20, failure === 'slow' ? 20 : 1_500]),
      hasOutage: random.chance(0.1) && this.#features.has('failures'),
    };
    // A changed step needs a unique name, because no engine can tell which of two same-named steps a release
    // has changed.
    const sharesName = random.chance(0.7) && this.#features.has('shared-names') && change === undefined;
    const sharedName = random.pick(sharedNames);
    const own = random.fork(`purse/${line}`);
    const unawaited = own.pick([undefined, 'credits', 'credits', 'tip'] as const);
    const refusals = own.pick([
      undefined,
      undefined,
      'caught',
      'caught',
      'thrown',
      'collected',
      'unawaited',
    ] as const);
    return {
      kind: 'step',
      line,
      name: sharesName ? sharedName : `step ${line}`,
      isNamedByTurn: random.chance(0.2) || (change !== undefined && isConcurrent),
      ms: random.pick([0, 5, 50, 300, 1_000, 2_500]),
      failure,
      finality: this.#finality(failure),
      retryMs: failure === 'flaky' || random.chance(0.3) ? random.pick([10, 500, 3_000]) : undefined,
      undo: random.chance(0.7) ? undo : undefined,
      prefersCall: this.#features.has('calls') && random.chance(0.7),
      releases: this.#features.has('calls')
        ? random.pick([undefined, 'in sequence', 'in parallel'] as const)
        : undefined,
      unawaited: this.#features.has('unawaited') ? unawaited : undefined,
      refusals: this.#features.has('refusals') ? refusals : undefined,
      isLimited: random.chance(0.4) && this.#features.has('limits'),
      change,
      changedIn: random.pick([2, 2, 3]),
      usesCachedVersion: random.chance(0.3),
    };
  }

  #finality(failure: Failure | undefined): Finality | undefined {
    if (failure === 'declined') return this.#random.pick(['error', 'error', 'refusal', 'when', 'exhausted']);
    return failure === 'outage' && this.#random.chance(0.2) ? 'exhausted' : undefined;
  }

  #statement(scope: Scope): Statement {
    const random = this.#random;
    const compound = scope.depth < depthMax && this.#lines < linesMax ? 1 : 0;
    const inner = { ...scope, depth: scope.depth + 1 };
    const concurrent = { ...inner, isConcurrent: true };
    const overlapping = this.#hasAwaits ? 0 : compound;
    const loop = (form: Loop['form']): Statement => {
      const body = this.block(form === 'parallel' ? concurrent : inner, 3);
      return { kind: 'loop', turns: 2 + random.below(2), form, body };
    };
    const branches = (): Block[] => [this.block(concurrent, 2), this.block(concurrent, 2)];
    const rival = (): Step | Sleep | Child =>
      this.#choose<Step | Sleep | Child>([
        [2, undefined, () => this.step(concurrent)],
        [1, undefined, () => this.#sleep()],
        [1, 'children', () => this.#child(inner)],
      ]);
    const branch = (): Statement => ({
      kind: 'branch',
      branch: this.block(concurrent, 2),
      meanwhile: this.block(concurrent, 2),
    });
    const mayAwait = this.#hasAwaits && !scope.isConcurrent;
    return this.#choose<Statement>([
      [10, undefined, () => this.step(scope)],
      [1.5, undefined, () => this.#sleep()],
      [mayAwait ? 4 : 0, 'awaits', () => ({ kind: 'await', ms: random.pick([1, 20, 400]) })],
      [this.#messageNames.length > 0 ? 3 : 0, undefined, () => this.#receive()],
      [scope.depth > 0 ? 0.3 : 0, 'cancels', () => ({ kind: 'cancel' })],
      [3 * compound, 'children', () => this.#child(inner)],
      [
        1.5 * overlapping,
        'children',
        () => ({ kind: 'loop', turns: 3, form: 'parallel', body: [this.#child(inner)] }),
      ],
      [4 * compound, 'catch', () => this.#try(inner)],
      [this.#features.has('failures') ? 2 * compound : 0, 'catch', () => this.#fallback(inner)],
      [
        3 * compound,
        'loops',
        () => loop(this.#features.has('catch') && random.chance(0.6) ? this.#collectingForm() : 'plain'),
      ],
      [
        this.#features.has('loops') && this.#features.has('failures') ? compound : 0,
        'catch',
        () => this.#unevenLoop(inner),
      ],
      [this.#features.has('loops') ? overlapping : 0, 'parallel', () => loop('parallel')],
      [2 * compound, 'parallel', () => ({ kind: 'all', branches: branches(), isSettled: this.#hasAwaits })],
      [2 * compound, 'races', () => ({ kind: 'race', rivals: [rival(), rival()] })],
      [3 * overlapping, 'branches', branch],
      [4 * compound, 'versions', () => this.#move(inner)],
    ]);
  }

  #move(scope: Scope): Statement {
    const step = this.step(scope);
    return {
      kind: 'move',
      step: { ...step, name: `step ${step.line}`, isNamedByTurn: scope.isConcurrent, change: undefined },
      across: [this.#sleep(), ...this.block(scope, 1)],
      to: this.#random.pick(['before', 'after'] as const),
    };
  }

  #collectingForm(): Loop['form'] {
    return this.#random.pick(['collect', 'rethrow', 'final']);
  }

  /** Generates a step that may fail finally, and a `catch` that continues with other steps. */
  #fallback(scope: Scope): Statement {
    const failure = this.#random.pick(['declined', 'outage'] as const);
    const finality = failure === 'outage' ? 'exhausted' : this.#finality(failure);
    const body = [{ ...this.step(scope), failure, finality }];
    return {
      kind: 'try',
      body,
      handler: { body: this.block(scope, 2), rethrows: false },
      finalizer: undefined,
    };
  }

  /**
   * Generates a loop in which only the first iteration has the failing step, so the step after the failure
   * belongs to the second iteration.
   */
  #unevenLoop(scope: Scope): Statement {
    const random = this.#random;
    const body: Block = [
      { ...this.step(scope), failure: 'outage', finality: undefined, isFirstTurnOnly: true },
      this.step(scope),
      { ...this.step(scope), isFirstTurnOnly: random.chance(0.7) },
    ];
    return { kind: 'loop', turns: 2, form: random.pick(['collect', 'rethrow'] as const), body };
  }

  get #messageNames(): readonly MessageName[] {
    const has = (feature: Feature): boolean => this.#features.has(feature);
    return [...(has('messages') ? ['note' as const] : []), ...(has('asks') ? ['price' as const] : [])];
  }

  #sleep(): Sleep {
    // A run that sleeps for more than ten seconds is passivated.
    return {
      kind: 'sleep',
      line: (this.#lines += 1),
      ms: this.#random.pick([10, 200, 1_000, 3_000, 11_000]),
    };
  }

  #receive(): Receive {
    const random = this.#random;
    return {
      kind: 'receive',
      line: (this.#lines += 1),
      names: random.chance(0.7) ? this.#messageNames : [random.pick(this.#messageNames)],
      ms: random.pick([100, 1_000, 3_000]),
      form: this.#choose<Receive['form']>([
        [1, undefined, () => 'timeout'],
        [1, undefined, () => 'drain'],
        [1.5, 'races', () => 'race'],
        [1, 'races', () => 'race-finally'],
        [1, 'races', () => 'race-call'],
        [1, 'races', () => 'race-all'],
      ]),
    };
  }

  #child({ depth }: Scope): Child {
    const line = (this.#lines += 1);
    const name = this.#random.chance(0.7) && this.#features.has('shared-names') ? 'part' : `part ${line}`;
    return { kind: 'child', line, name, body: this.block({ depth, isConcurrent: false }, 3) };
  }

  #try(scope: Scope): Statement {
    const random = this.#random;
    const body = this.block(scope, 3);
    const handler = random.chance(0.75)
      ? { body: this.block(scope, 2), rethrows: random.chance(0.6) }
      : undefined;
    const finalizer = handler === undefined || random.chance(0.25) ? this.block(scope, 1) : undefined;
    return { kind: 'try', body, handler, finalizer };
  }

  #choose<T>(choices: readonly Choice<T>[]): T {
    const open = choices.filter(([, needs]) => needs === undefined || this.#features.has(needs));
    let rest = this.#random.next() * open.reduce((sum, [weight]) => sum + weight, 0);
    const chosen = open.find(([weight]) => (rest -= weight) < 0);
    if (chosen === undefined) throw new Error('A list of choices must contain one that requires no feature.');
    return chosen[2]();
  }
}
