// What a gateway offers. A client reaches only what is listed here, and names are looked up in maps, never in objects.

import { ActorError, type ActorRef, type Protocol, type Topic, type User } from '@actor/core';
import { type Method, optionRules as rules, OptionTable } from '@actor/core/plugin';
import { publicError } from './failures.ts';

/** Who wants to reach what. */
export interface Access<U extends User = User> {
  /** What `authenticate` returned last. */
  readonly user: U;
  /** As the client wrote it, so trust it no more than a payload. Empty where the client gave none; 256 characters at most. */
  readonly key: string;
}

/** How the messages of a contract are reached. */
export interface ActorExposure<P extends Protocol = Protocol, U extends User = User> {
  /** The messages that clients may send. A message without a schema takes no payload. */
  readonly messages: readonly (keyof P['messages'] & string)[];
  /**
   * The actor that gets a message, or undefined to refuse it. It runs for every message, and again for open streams. It may take five
   * seconds; later messages of the session wait for it.
   */
  readonly to: (
    access: Access<U> & { readonly message: keyof P['messages'] & string },
  ) => Reached<P> | PromiseLike<Reached<P>>;
}

/** An actor, or a refusal. */
export type Reached<P extends Protocol> = ActorRef<P> | undefined | null | false | '';

/** Who may subscribe to a topic, and to `<topic>/<key>`. */
export interface TopicExposure<U extends User = User> {
  /** Only `true` allows. It runs for every subscription, and again while that is open. */
  readonly allow: (access: Access<U>) => boolean | PromiseLike<boolean>;
}

export interface ExposedMessage {
  readonly protocol: Protocol;
  readonly method: Method;
  readonly to: ActorExposure['to'];
}

export interface ExposedTopic extends TopicExposure {
  readonly topic: Topic<unknown>;
}

const topicExposureOptions = new OptionTable<TopicExposure>({
  allow: { rule: rules.callable, required: true },
});

const actorExposureOptions = ({ methods }: Protocol): OptionTable<ActorExposure> =>
  new OptionTable({
    messages: { rule: rules.listOf(rules.oneOf(...methods.keys())), required: true },
    to: { rule: rules.callable, required: true },
  });

export class Exposures {
  readonly #actors = new Map<string, ReadonlyMap<string, ExposedMessage>>();
  readonly #topics = new Map<string, ExposedTopic>();

  get messages(): readonly ExposedMessage[] {
    return [...this.#actors.values()].flatMap((messages) => [...messages.values()]);
  }

  /** Everything that clients can reach: `<protocol>.<message>` for each message, and the name of each topic. */
  get names(): readonly string[] {
    const messages = this.messages.map(({ protocol, method }) => `${protocol.name}.${method.name}`);
    return [...messages, ...this.#topics.keys()];
  }

  /** @throws {@link ActorError} ACTOR_CONFIG_INVALID, ACTOR_NAME_TAKEN */
  add(what: Protocol | Topic<unknown>, how: unknown): void {
    if (typeof what !== 'object' || what === null || !('methods' in what || 'schema' in what)) {
      const why = 'expose() takes a protocol or a topic. Of an actor, give its protocol.';
      throw new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'protocol' } });
    }
    const { name } = what;
    if (('methods' in what ? this.#actors : this.#topics).has(name))
      throw new ActorError('ACTOR_NAME_TAKEN', `"${name}" is exposed already.`, { details: { name } });
    if (!('methods' in what)) {
      this.#topics.set(name, { topic: what, ...topicExposureOptions.read(how as TopicExposure) });
      return;
    }
    const { messages, to } = actorExposureOptions(what).read(how as ActorExposure);
    const methods = [...what.methods.values()].filter((method) => messages.includes(method.name));
    this.#actors.set(name, new Map(methods.map((method) => [method.name, { protocol: what, method, to }])));
  }

  /** @throws {@link ActorError} ACTOR_UNKNOWN_MESSAGE, the same for what exists and what does not. */
  message(name: string, message: string, kinds: readonly string[]): ExposedMessage {
    const exposed = this.#actors.get(name)?.get(message);
    if (exposed === undefined) throw notExposed(`No message "${message}" of "${name}" is exposed.`);
    const { kind } = exposed.method;
    if (kinds.includes(kind)) return exposed;
    throw notExposed(`"${message}" of "${name}" is of the kind ${kind}, not ${kinds.join(' or ')}.`);
  }

  /** The topic with the longest name that `name` begins with, and the rest as its key. */
  topic(name: string): { readonly exposed: ExposedTopic; readonly key: string } {
    for (let end = name.length; end > 0; end = name.lastIndexOf('/', end - 1)) {
      const exposed = this.#topics.get(name.slice(0, end));
      if (exposed !== undefined && end !== name.length - 1) return { exposed, key: name.slice(end + 1) };
    }
    throw notExposed(`No topic "${name}" is exposed.`);
  }
}

const notExposed = (why: string): ActorError => publicError('ACTOR_UNKNOWN_MESSAGE', why);
