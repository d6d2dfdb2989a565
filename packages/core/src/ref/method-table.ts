// Builds the classes behind `ref.tell`, `ref.ask`, `ref.stream` and `reliable(ref).tell`. Each protocol gets
// its classes on first use, with one prototype method per message, and each ref creates its instances on
// first use. There is no Proxy. A method is bound when it is read, so that it can be destructured, and V8 removes that
// binding from a direct call.

import { bindOnRead } from '../bound-methods.ts';
import { canSkipCallOptionsValidation } from '../options/fast-checks.ts';
import { askIdOption, hasKeyOption, type InternalAskOptions, PendingAsk } from './ask.ts';
import { askOptions, streamOptions } from '../contract/call-options.ts';
import { sendReliably } from './reliable-send.ts';
import { Envelope } from '../contract/envelope.ts';
import { optionsError } from '../options/issue.ts';
import type { Recipient } from '../contract/recipient.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { Caller } from '../kernel/run.ts';
import type { MessageKind, Method } from '../contract/method.ts';
import type { Protocol } from '../contract/protocol.ts';
import type { AskOptions, ReliableOptions, SendResult, StreamOptions } from '../contract/ref.ts';
import { ResumedStream } from './resumed-stream.ts';
import { bindRejection } from '../runtime/system-rejections.ts';
import { keepShape } from '../shapes.ts';
import { StreamCall } from './stream-call.ts';

// Keeps one `Envelope` alive, so that V8 doesn't discard the optimized code for the class. The call is not in
// envelope.ts, because that file is also part of the browser bundle.
keepShape(Envelope);

const admit = (caller: Caller | undefined, payload: unknown): unknown =>
  caller?.outputGate === undefined ? payload : caller.outputGate.admitRequest(payload);

export class MethodTable {
  // The fields are private because this object has one public method per message of the protocol, and a
  // public field could collide with a message name.
  readonly #kernel: Kernel;
  readonly #recipient: Recipient;

  constructor(kernel: Kernel, recipient: Recipient) {
    this.#kernel = kernel;
    this.#recipient = recipient;
  }

  static readonly #methodFactories = {
    tell: (method: Method) =>
      function tell(this: MethodTable, payload: unknown): SendResult {
        const kernel = this.#kernel;
        const recipient = this.#recipient;
        const caller = kernel.caller();
        const sender = caller?.self;
        const gate = caller?.outputGate;
        if (gate !== undefined)
          return gate.sendTell(new Envelope(method, payload, sender, undefined, caller?.headers), recipient);
        kernel.sentMessageCount += 1;
        if (caller?.tenure?.isHeld === false)
          return kernel.dropAfterLeaseLoss(new Envelope(method, payload, sender), recipient.address);
        const headers = caller?.headers;
        return recipient.tell === undefined || headers !== undefined
          ? recipient.send(new Envelope(method, payload, sender, undefined, headers))
          : recipient.tell(method, payload, sender);
      },

    ask: (method: Method) =>
      function ask(
        this: MethodTable,
        payload: unknown,
        options?: AskOptions & InternalAskOptions,
      ): Promise<unknown> {
        const kernel = this.#kernel;
        const recipient = this.#recipient;
        if (options !== undefined && !canSkipCallOptionsValidation(options)) {
          const issues = askOptions.issues(options);
          if (issues.length > 0) return Promise.reject(optionsError(issues));
        }
        const timeoutMs = options?.timeoutMs ?? kernel.askTimeoutMs;
        const signal = options?.signal ?? undefined;
        if (signal?.aborted === true) return Promise.reject(signal.reason);
        const caller = kernel.caller();
        const admitted = admit(caller, payload);
        const target =
          caller?.outputGate?.guardRequest(method, recipient, options?.[hasKeyOption] === true) ?? recipient;
        return new Promise((resolve, reject) => {
          const cause = caller?.cause();
          const call = new PendingAsk(
            kernel,
            recipient,
            method,
            timeoutMs,
            cause,
            resolve,
            bindRejection(reject),
          );
          if (options?.longPoll === true) call.isLongPoll = true;
          if (options?.[askIdOption] !== undefined) Object.assign(call, options[askIdOption]);
          if (cause?.startupAsks !== undefined) cause.startupAsks.add(call);
          if (signal !== undefined) call.cancelOn(signal);
          if (caller?.pendingWork !== undefined) call.trackIn(caller.pendingWork);
          const envelope = new Envelope(method, admitted, caller?.self, call, caller?.headers);
          kernel.send(envelope, target, caller?.tenure);
        });
      },

    stream: (method: Method) =>
      function stream(
        this: MethodTable,
        payload: unknown,
        options?: StreamOptions<unknown>,
      ): AsyncIterableIterator<unknown> {
        const kernel = this.#kernel;
        const recipient = this.#recipient;
        const { aheadMax, timeoutMs, signal, resume, resumeTimeoutMs } = streamOptions.read(options);
        // The sender is the actor that opens the stream, not the one that first iterates it.
        const caller = kernel.caller();
        const { self: sender, tenure, headers } = caller ?? {};
        const admitted = admit(caller, payload);
        const target = caller?.outputGate?.guardRequest(method, recipient, false) ?? recipient;
        const cause = caller?.cause();
        const openWith = (value: unknown, limitMs: number): AsyncIterableIterator<unknown> => {
          const open = (sink: StreamCall): void =>
            void kernel.send(new Envelope(method, value, sender, sink, headers), target, tenure);
          const limits = { aheadMax, timeoutMs: limitMs, signal };
          return new StreamCall({ kernel, recipient, method, cause, open, ...limits }).iterator();
        };
        if (resume === undefined) return openWith(admitted, timeoutMs ?? Infinity);
        const limits = { timeoutMs: timeoutMs ?? Infinity, resumeTimeoutMs, signal };
        return new ResumedStream(admitted, {
          kernel,
          recipient,
          tenure,
          resume,
          open: openWith,
          ...limits,
        });
      },

    reliable: (method: Method) =>
      function reliable(this: MethodTable, payload: unknown, options?: ReliableOptions): Promise<unknown> {
        const kernel = this.#kernel;
        const caller = kernel.caller();
        const pendingWork = caller?.pendingWork;
        const recipient = this.#recipient;
        const admitted = admit(caller, payload);
        const target =
          caller?.outputGate?.guardRequest(method, recipient, options?.key !== undefined) ?? recipient;
        const sent = sendReliably({ kernel, recipient, target, method, payload: admitted }, options);
        if (pendingWork === undefined) return sent;
        pendingWork.begin('other');
        return sent.finally(() => pendingWork.end('other'));
      },
  };

  /** Creates a table class for all methods of one kind. `mode` selects how they are sent. */
  static of(
    kind: MessageKind,
    methods: readonly Method[],
    mode: MessageKind | 'reliable' = kind,
  ): typeof MethodTable {
    const table = class extends MethodTable {};
    for (const method of methods) {
      if (method.kind !== kind) continue;
      Object.defineProperty(table.prototype, method.name, {
        value: MethodTable.#methodFactories[mode](method),
        configurable: true,
      });
      bindOnRead(table, [method.name as keyof MethodTable]);
    }
    return table;
  }
}

export interface MethodTables {
  readonly tell: typeof MethodTable;
  readonly ask: typeof MethodTable;
  readonly stream: typeof MethodTable;
  /** The table of reliable tells, which retry until they are acknowledged. */
  readonly reliable: typeof MethodTable;
  readonly reliableAsk: typeof MethodTable;
}

const tablesByProtocol = new WeakMap<Protocol, MethodTables>();

export function getMethodTables(protocol: Protocol): MethodTables {
  const known = tablesByProtocol.get(protocol);
  if (known !== undefined) return known;
  const methods = [...protocol.methods.values()];
  const created = {
    tell: MethodTable.of('tell', methods),
    ask: MethodTable.of('ask', methods),
    stream: MethodTable.of('stream', methods),
    reliable: MethodTable.of('tell', methods, 'reliable'),
    reliableAsk: MethodTable.of('ask', methods, 'reliable'),
  };
  tablesByProtocol.set(protocol, created);
  return created;
}
