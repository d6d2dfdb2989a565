// The registry of the messages and topics that a gateway exposes. Clients can reach nothing else. The
// registry uses maps instead of plain objects, because a client could send a name such as `__proto__`.

import { reliablePrefix, viewPrefix } from '@actor/client/wire';
import {
  ActorError,
  type ActorRef,
  type LacksSchema,
  type Protocol,
  type Topic,
  type User,
} from '@actor/core';
import { type ClientTarget, isPresenceJoin, type Method } from '@actor/core/internal';
import { optionRules as rules, OptionTable, upgradeHint } from '@actor/core/plugin';
import { publicError } from './failures.ts';

/** The user and the key of a request, as passed to `to` and `allow`. */
export interface Access<U extends User = User> {
  /** The user, as most recently returned by the gateway's `authenticate` function. */
  readonly user: U;
  /**
   * The key that the client sent. It is untrusted input of at most 256 characters, and empty if the client
   * sent none.
   */
  readonly key: string;
}

/** Defines which messages of a protocol clients may send, and which actor receives them. */
export interface ActorExposure<P extends Protocol = Protocol, U extends User = User> {
  /**
   * The messages that clients may send. Each reply, view and stream needs a schema, whose output the client receives.
   * A message without a schema for its payload takes none.
   */
  readonly messages: readonly {
    // The compiler's error shows the hint.
    [K in keyof P['messages'] & string]: LacksSchema<P['messages'][K]> extends true
      ? `${K} needs a schema`
      : K;
  }[keyof P['messages'] & string][];
  /**
   * The streams among `messages` that may also be opened with GET, as `EventSource` does. Views always may.
   * List only streams whose handlers have no side effects: browsers and proxies repeat GET requests.
   * @defaultValue none
   */
  readonly allowGet?: readonly (keyof P['messages'] & string)[] | undefined;
  /**
   * Returns the actor that receives a message, or undefined to deny access. It is called for every message,
   * and again periodically for open streams and watches. It may take up to five seconds. Meanwhile, later messages
   * of the session wait, except behind a watch or a presence join.
   */
  readonly to: (
    access: Access<U> & { readonly message: keyof P['messages'] & string },
  ) => Reached<P> | PromiseLike<Reached<P>>;
}

/** The result of `to`: an actor ref, the handle of a workflow run, or a falsy value to deny access. */
export type Reached<P extends Protocol> = ActorRef<P> | ClientTarget | undefined | null | false | '';

/** Defines who may subscribe to a topic and to `<topic>/<key>`. */
export interface TopicExposure<U extends User = User> {
  /**
   * Returns `true` to allow a subscription. It is called for every new subscription, and again periodically
   * while the subscription is open.
   */
  readonly allow: (access: Access<U>) => boolean | PromiseLike<boolean>;
}

export interface ExposedMessage {
  readonly protocol: Protocol;
  readonly method: Method;
  readonly to: ActorExposure['to'];
  readonly allowsGet: boolean;
}

export interface ExposedTopic extends TopicExposure {
  readonly topic: Topic<unknown>;
}

// An unknown name may be meant as a restriction, so ignoring it could expose more than intended.
const isUnsafeToIgnore = (): boolean => true;

const topicExposureOptions = new OptionTable<TopicExposure>(
  { allow: { rule: rules.callable, required: true } },
  { isUnsafeToIgnore },
);

const actorExposureOptions = ({ methods }: Protocol): OptionTable<ActorExposure> =>
  new OptionTable(
    {
      messages: { rule: rules.listOf(rules.oneOf(...methods.keys())), required: true },
      allowGet: { rule: rules.listOf(rules.oneOf(...methods.keys())), default: [] },
      to: { rule: rules.callable, required: true },
    },
    {
      isUnsafeToIgnore,
      together: ({ messages, allowGet }) => ({
        allowGet:
          !allowGet.every((name) => messages.includes(name) && methods.get(name)?.kind === 'stream') &&
          'must list only streams that are also in messages',
      }),
    },
  );

export class Exposures {
  readonly #messagesByProtocol = new Map<string, ReadonlyMap<string, ExposedMessage>>();
  readonly #topics = new Map<string, ExposedTopic>();

  get messages(): readonly ExposedMessage[] {
    return [...this.#messagesByProtocol.values()].flatMap((messages) => [...messages.values()]);
  }

  /** Everything that clients can reach: `<protocol>.<message>` for each message, and the name of each topic. */
  get exposedNames(): readonly string[] {
    const messages = this.messages.map(({ protocol, method }) => `${protocol.name}.${method.name}`);
    return [...messages, ...this.#topics.keys()];
  }

  /**
   * Registers a protocol or a topic.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID, ACTOR_NAME_TAKEN
   */
  add(target: Protocol | Topic<unknown>, exposure: unknown): void {
    if (typeof target !== 'object' || target === null || !('methods' in target || 'schema' in target)) {
      const reason = 'expose() takes a protocol or a topic. To expose an actor, pass its protocol.';
      throw new ActorError('ACTOR_CONFIG_INVALID', reason, { details: { path: 'protocol' } });
    }
    const { name } = target;
    if (('methods' in target ? this.#messagesByProtocol : this.#topics).has(name))
      throw new ActorError('ACTOR_NAME_TAKEN', `"${name}" is already exposed.`, { details: { name } });
    if (!('methods' in target)) {
      const { allow } = topicExposureOptions.read(exposure as TopicExposure);
      if (target.schema === undefined) throw missingSchemaError(name, 'Pass one to topic()', 'topic');
      this.#topics.set(name, { topic: target, allow });
      return;
    }
    const { messages, allowGet, to } = actorExposureOptions(target).read(exposure as ActorExposure);
    const methods = [...target.methods.values()].filter((method) => messages.includes(method.name));
    // An ask without a schema may have no reply, which only its type says. `requireNoReply` checks that at each call.
    const lacking = methods.filter(({ kind, reply }) => kind === 'stream' && reply === undefined);
    if (lacking.length > 0)
      throw missingSchemaError(
        lacking.map((method) => `${name}.${method.name}`).join('", "'),
        "Pass one to view(), stream() or feed(), or for a run's status, to the workflow's progress",
        'messages',
      );
    const expose = (method: Method): ExposedMessage => {
      const allowsGet = method.view !== undefined || allowGet.includes(method.name);
      return { protocol: target, method, to, allowsGet };
    };
    this.#messagesByProtocol.set(name, new Map(methods.map((method) => [method.name, expose(method)])));
  }

  /**
   * Returns the exposed message with this protocol name and message name.
   * `kinds` lists the accepted message kinds, such as `ask` and `tell`.
   * @throws {@link ActorError} ACTOR_UNKNOWN_MESSAGE. The error doesn't reveal whether an unexposed message
   * exists.
   */
  message(name: string, message: string, kinds: readonly string[]): ExposedMessage {
    const exposed = this.#messagesByProtocol.get(name)?.get(message);
    if (exposed === undefined)
      throw notExposedError(`The gateway does not expose the message "${message}" of "${name}".`);
    const { kind, view } = exposed.method;
    if (kinds.includes(kind) || (view !== undefined && kinds.includes('view'))) return exposed;
    throw notExposedError(
      `The message "${message}" of "${name}" is declared as ${view === undefined ? kind : 'view'}, but was called as ${kinds.join(' or ')}.`,
    );
  }

  /** Returns the exposed protocol with this name, if there is one. */
  findProtocol(name: string): Protocol | undefined {
    const [first] = this.#messagesByProtocol.get(name)?.values() ?? [];
    return first?.protocol;
  }

  /** Returns the exposed view that a client's call names, with or without `viewPrefix`, if there is one. */
  findView(name: unknown, message: unknown): ExposedMessage | undefined {
    if (typeof name !== 'string' || typeof message !== 'string') return undefined;
    const declared = hasViewPrefix(message) ? message.slice(viewPrefix.length) : message;
    const exposed = this.#messagesByProtocol.get(name)?.get(declared);
    return exposed?.method.view === undefined ? undefined : exposed;
  }

  /** Returns the view or the presence join that a client's stream names. Both count towards the limits for views. */
  findWatched(name: unknown, message: unknown): ExposedMessage | undefined {
    const exposed = this.#messagesByProtocol.get(name as string)?.get(message as string);
    return exposed !== undefined && isPresenceJoin(exposed.method) ? exposed : this.findView(name, message);
  }

  /**
   * Returns the exposed topic with the longest name that is a prefix of `name`, and the remainder as the key.
   */
  topic(name: string): { readonly exposed: ExposedTopic; readonly key: string } {
    for (let end = name.length; end > 0; end = name.lastIndexOf('/', end - 1)) {
      const exposed = this.#topics.get(name.slice(0, end));
      if (exposed !== undefined && end !== name.length - 1) return { exposed, key: name.slice(end + 1) };
    }
    throw notExposedError(`The gateway does not expose the topic "${name}".`);
  }
}

/** Returns true if a frame's message name says that the client knows that it is calling a view. */
export const hasViewPrefix = (message: unknown): boolean =>
  typeof message === 'string' && message.startsWith(viewPrefix);

/** Returns the declared message name if a frame's message name is that of a reliable ask. */
export const readReliableName = (message: unknown): string | undefined =>
  typeof message === 'string' && message.startsWith(reliablePrefix)
    ? message.slice(reliablePrefix.length)
    : undefined;

function missingSchemaError(name: string, advice: string, path: string): ActorError {
  const why = `A gateway sends no value without a schema, and there is none for "${name}". ${advice}: ${upgradeHint('schemas')}.`;
  return new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path } });
}

const notExposedError = (reason: string): ActorError => publicError('ACTOR_UNKNOWN_MESSAGE', reason);
