// The implementation of ActorRef for both local and remote actors. It holds the recipient, and creates the
// protocol's method tables on first use.

import { pathOf } from '../addresses/address.ts';
import { RemoteAddress } from '../addresses/remote-address.ts';
import { refBrand } from '../values/ref-brand.ts';
import { configError } from '../errors.ts';
import type { Envelope, Headers } from '../contract/envelope.ts';
import type { Recipient } from '../contract/recipient.ts';
import { HeaderRecipient } from './header-recipient.ts';
import { InterceptedRecipient } from './intercepted-recipient.ts';
import type { Kernel } from '../kernel/kernel.ts';
import { getMethodTables, type MethodTable, type MethodTables } from './method-table.ts';
import type { Protocol } from '../contract/protocol.ts';
import { type ActorRef, type Asks, type SendResult, type Streams, type Tells } from '../contract/ref.ts';

export class RefHandle<P extends Protocol> implements ActorRef<P> {
  readonly #kernel: Kernel;
  readonly #recipient: Recipient;
  /** The protocol, or only its name if the ref came from another node. */
  readonly #protocol: P | string | undefined;
  #tellMethods: MethodTable | undefined;
  #askMethods: MethodTable | undefined;

  constructor(kernel: Kernel, recipient: Recipient, protocol: P | string | undefined) {
    this.#kernel = kernel;
    this.#recipient = recipient;
    this.#protocol = protocol;
  }

  /** Creates a ref whose sends pass through the system's interceptors, if there are any. */
  static create<P extends Protocol>(
    kernel: Kernel,
    recipient: Recipient,
    protocol: P | string | undefined,
  ): RefHandle<P> {
    const target = kernel.interceptsSends
      ? new InterceptedRecipient(recipient, kernel.interceptors, kernel)
      : recipient;
    return new RefHandle(kernel, target, protocol);
  }

  /** Returns the recipient to which the ref passes its messages, including any wrappers. */
  static targetOf(ref: ActorRef): Recipient {
    return RefHandle.#requireHandle(ref).#recipient;
  }

  static kernelOf(ref: ActorRef): Kernel {
    return RefHandle.#requireHandle(ref).#kernel;
  }

  /** @throws {@link ActorError} ACTOR_CONFIG_INVALID if the ref has no protocol. */
  static protocolOf(ref: ActorRef): Protocol {
    return RefHandle.#requireProtocol(RefHandle.#requireHandle(ref));
  }

  static #requireHandle(ref: ActorRef): RefHandle<Protocol> {
    if (#recipient in ref) return ref;
    throw configError(
      'This ref was created by another copy of @actor/core. Make sure that only one version of the package is ' +
        'installed, and that your bundler treats the @actor packages as external (in Next.js: serverExternalPackages).',
      { path: 'ref' },
    );
  }

  /**
   * Returns the ref's recipient without its wrappers. A remote address that has turned out to be local yields
   * the local recipient.
   */
  static recipientOf(ref: ActorRef): Recipient {
    return RefHandle.unwrap(RefHandle.targetOf(ref));
  }

  static canonicalAddressOf(ref: ActorRef): string {
    // A ref that another installed copy of this package created lacks this class's private fields, so its
    // plain address is returned.
    if (!(#recipient in ref)) return ref.address;
    const recipient = RefHandle.unwrap(ref.#recipient);
    return recipient.canonicalAddress ?? recipient.address;
  }

  /** Removes the header and interceptor wrappers from a recipient. */
  static unwrap(target: Recipient): Recipient {
    const bare = target instanceof HeaderRecipient ? target.inner : target;
    const recipient = bare instanceof InterceptedRecipient ? bare.inner : bare;
    return recipient instanceof RemoteAddress ? (recipient.localPath ?? recipient) : recipient;
  }

  static withHeaders<P extends Protocol>(ref: ActorRef<P>, headers: Headers): ActorRef<P> {
    return RefHandle.withTarget(ref, new HeaderRecipient(RefHandle.targetOf(ref), headers));
  }

  /** Returns a copy of the ref that passes its messages to `target`. */
  static withTarget<P extends Protocol>(ref: ActorRef<P>, target: Recipient): ActorRef<P> {
    const handle = RefHandle.#requireHandle(ref);
    return new RefHandle(handle.#kernel, target, handle.#protocol as P | string | undefined);
  }

  /** Returns the method table for the ref's reliable tells or asks. */
  static createReliableMethodTable(ref: ActorRef, table: 'reliable' | 'reliableAsk'): MethodTable {
    const handle = RefHandle.#requireHandle(ref);
    return new (RefHandle.#requireMethodTables(handle)[table])(handle.#kernel, handle.#recipient);
  }

  get address(): string {
    return this.#recipient.address;
  }

  get path(): string {
    return pathOf(this.#recipient.address);
  }

  get uid(): number | undefined {
    return this.#recipient.uid;
  }

  get protocolName(): string | undefined {
    return typeof this.#protocol === 'object' ? this.#protocol.name : this.#protocol;
  }

  get tell(): Tells<P['messages']> {
    this.#tellMethods ??= new (RefHandle.#requireMethodTables(this).tell)(this.#kernel, this.#recipient);
    return this.#tellMethods as unknown as Tells<P['messages']>;
  }

  get ask(): Asks<P['messages']> {
    this.#askMethods ??= new (RefHandle.#requireMethodTables(this).ask)(this.#kernel, this.#recipient);
    return this.#askMethods as unknown as Asks<P['messages']>;
  }

  get stream(): Streams<P['messages']> {
    // The table of stream methods is created on each access. That is cheap compared with opening a stream,
    // whereas a field to cache it would make every ref larger.
    return new (RefHandle.#requireMethodTables(this).stream)(
      this.#kernel,
      this.#recipient,
    ) as unknown as Streams<P['messages']>;
  }

  as<Q extends Protocol>(protocol: Q): ActorRef<Q> {
    return new RefHandle(this.#kernel, this.#recipient, protocol);
  }

  toString(): string {
    return this.#recipient.address;
  }

  toJSON(): string {
    return this.#recipient.address;
  }

  // This method is static to keep refs small. If a class has a private instance method, V8 adds an 8-byte
  // marker to each of its instances.
  static #requireMethodTables(handle: RefHandle<Protocol>): MethodTables {
    return getMethodTables(RefHandle.#requireProtocol(handle));
  }

  static #requireProtocol(handle: RefHandle<Protocol>): Protocol {
    const named = handle.#protocol;
    const protocol = typeof named === 'string' ? handle.#kernel.protocols.get(named) : named;
    if (protocol !== undefined) return protocol;
    const problem =
      typeof named === 'string'
        ? `uses the protocol "${named}", which this process hasn't used`
        : 'has no protocol';
    throw configError(`The ref to ${handle.address} ${problem}. Call ref.as(TheProtocol) first.`, {
      path: 'ref',
      actor: handle.address,
    });
  }
}

Object.defineProperty(RefHandle.prototype, refBrand, { value: true });

/**
 * Sends a message that came from a peer which is not an actor system, such as a browser. The message passes
 * through the interceptors and counts as sent by this system.
 * @experimental
 */
export function sendEnvelope(to: ActorRef, envelope: Envelope): SendResult {
  return RefHandle.kernelOf(to).send(envelope, RefHandle.targetOf(to), undefined);
}

/**
 * Resolves when the ref's system has time for more of the application's code, if necessary after timers and I/O.
 * @experimental
 */
export function waitForTurn(ref: ActorRef): Promise<void> {
  return RefHandle.kernelOf(ref).dispatcher.untilResumed();
}

/**
 * Returns true if the calling code belongs to an actor of the ref's system, so that its messages have that sender.
 * @experimental
 */
export function isInHandler(ref: ActorRef): boolean {
  return RefHandle.kernelOf(ref).caller() !== undefined;
}

/**
 * Returns the ref without the headers that `withHeaders` has added, for a request that several users share.
 * @experimental
 */
export function withoutHeaders(ref: ActorRef): ActorRef {
  const target = RefHandle.targetOf(ref);
  return target instanceof HeaderRecipient ? RefHandle.withTarget(ref, target.inner) : ref;
}

/**
 * Returns the address of a ref as every node understands it. A name such as `localhost` may mean something else on another node.
 * @experimental
 */
export function canonicalAddressOf(ref: ActorRef): string {
  return RefHandle.canonicalAddressOf(ref);
}
