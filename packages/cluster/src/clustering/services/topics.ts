// Implements publish/subscribe. A node with subscribers registers one dispatcher actor, which receives each
// value once and passes it to all of them. A published value is therefore an ordinary message: it arrives in
// order, or becomes a dead letter on one of the two nodes. Subscribers learn of losses from those dead
// letters and from membership changes, so values need no sequence numbers.

import {
  actor,
  type ActorError,
  type ActorRef,
  type ActorSystem,
  bounded,
  type DeadLetter,
  type Logger,
  type NodeId,
  protocol,
  type Protocol,
  resume,
  type Runtime,
  type SchemaResult,
  type SendResult,
  type StandardSchema,
  type Subscription,
  type SubscriptionOptions,
  tell,
  type TellSpec,
  type Topic,
} from '@actor/core';
import { validate } from '@actor/core/internal';
import { allTopics } from './announcement.ts';
import type { Loopback } from '../remoting/payload-loopback.ts';
import type { Directory } from './directory.ts';
import type { DirectorySync, TopicObserver } from './directory-sync.ts';
import { toServiceKey } from './offer.ts';
import type { Registrations } from './registrations.ts';
import { type UnvalidatedValue, SubscribedTopic } from './subscribed-topic.ts';
import { TopicSubscription } from './topic-subscription.ts';

interface Publication {
  readonly topic: string;
  readonly value: unknown;
  /** The value before validation. It is set on the receiving node if a schema has produced `value`. */
  readonly original?: UnvalidatedValue;
}

interface RegisteredTopic {
  readonly topic: SubscribedTopic;
  /** The id of the topic's receptionist registration, which other members cite when they acknowledge it. */
  readonly number: number | undefined;
}

export interface TopicsOptions {
  readonly system: Pick<ActorSystem, 'spawn' | 'deadLetters'>;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly loopback: Pick<Loopback, 'payload'>;
  readonly directory: Directory;
  readonly registrations: Registrations;
  /**
   * Returns the object that exchanges registrations with other members, or undefined if the node hasn't
   * started.
   */
  readonly sync: () => Pick<DirectorySync, 'peers' | 'recordPublish' | 'reportLoss'> | undefined;
}

const protocolName = 'cluster-topics';
const topicServiceKeyPrefix = toServiceKey('', protocolName);
/** The capacity of the dispatcher's mailbox, shared by all topics on a node. */
const dispatcherMailboxMax = 10_000;
/**
 * The buffer size of the dead letter feed that is used to detect lost values. If it overflows, the affected
 * topics are unknown, so every topic reports a gap.
 */
const deadLetterBufferMax = 16_384;

export class Topics implements TopicObserver {
  hasPublished = false;
  readonly #options: TopicsOptions;
  readonly #subscribedTopics = new Map<string, RegisteredTopic>();
  readonly #protocol: Protocol<{ publish: TellSpec<Publication> }>;
  /** The actor that passes values to this node's subscribers. It is spawned for the first subscriber. */
  #dispatcher: ActorRef | undefined;
  #isClosed = false;

  constructor(options: TopicsOptions) {
    this.#options = options;
    // Each subscribing node validates incoming values against its own schema for the topic.
    const schema: StandardSchema<Publication> = {
      '~standard': {
        version: 1,
        vendor: 'actor',
        validate: (value) => this.#validatePublication(value as Publication),
      },
    };
    this.#protocol = protocol(protocolName, { publish: tell(schema) });
    void this.#followDeadLetters();
  }

  get hasSubscribers(): boolean {
    return this.#subscribedTopics.size > 0;
  }

  /** Publishes a value to all subscribers. See {@link ClusterManager.publish}. */
  publish<T>({ name }: Topic<unknown, T>, value: T): SendResult {
    this.hasPublished = true;
    this.#options.sync()?.recordPublish();
    const dispatchers = this.#options.directory.find(name, this.#protocol);
    const results = dispatchers.map((dispatcher) => {
      const isLocal = dispatcher.address === this.#dispatcher?.address;
      const publication = isLocal ? this.#convert({ topic: name, value }) : { topic: name, value };
      return publication === undefined ? 'dropped' : dispatcher.tell.publish(publication);
    });
    return results.find((result) => result !== 'accepted') ?? results[0] ?? 'no-route';
  }

  /** Returns what another node would receive. If no link can carry it, this node's subscribers miss it too. */
  #convert(publication: Publication): Publication | undefined {
    try {
      return this.#options.loopback.payload(publication, 'publish') as Publication;
    } catch (error) {
      const { code, message } = error as ActorError;
      this.#options.logger.warn({ code, topic: publication.topic }, message);
      for (const subscription of this.#findTopic(publication.topic)?.subscriptions ?? [])
        subscription.recordMissedValue();
      return undefined;
    }
  }

  /** Subscribes to a topic. See {@link ClusterManager.subscribe}. */
  subscribe<T>(topic: Topic<T, unknown>, options: SubscriptionOptions = {}): Subscription<T> {
    const { runtime, logger } = this.#options;
    const subscription = new TopicSubscription(topic, options, {
      runtime,
      logger,
      onEnd: this.#removeSubscription,
    });
    if (this.#isClosed) subscription.close();
    if (subscription.isOpen) (this.#findTopic(topic.name) ?? this.#registerTopic(topic)).add(subscription);
    return subscription as Subscription<T>;
  }

  /** Ends all subscriptions after the node has stopped. */
  close(): void {
    this.#isClosed = true;
    for (const { topic } of [...this.#subscribedTopics.values()])
      for (const subscription of [...topic.subscriptions]) subscription.close();
  }

  isTopic(key: string): boolean {
    return key.startsWith(topicServiceKeyPrefix);
  }

  stopWaitingForMember(nodeId: NodeId, key: string, number: number, mayHaveLost: boolean): void {
    const known = this.isTopic(key)
      ? this.#subscribedTopics.get(key.slice(topicServiceKeyPrefix.length))
      : undefined;
    // Ignore an acknowledgement of an earlier subscription to the same topic.
    if (known?.number === number) known.topic.stopWaitingForMember(nodeId, mayHaveLost);
  }

  peerGone(nodeId: NodeId, mayHaveLost: boolean): void {
    for (const { topic } of this.#subscribedTopics.values()) topic.stopWaitingForMember(nodeId, mayHaveLost);
  }

  reportTopicGap(name: string): void {
    if (name !== allTopics) this.#findTopic(name)?.reportGap();
    else for (const { topic } of this.#subscribedTopics.values()) topic.reportGap();
  }

  #findTopic(name: string): SubscribedTopic | undefined {
    return this.#subscribedTopics.get(name)?.topic;
  }

  #registerTopic({ name, schema }: Topic<unknown>): SubscribedTopic {
    const { system, registrations, runtime, sync } = this.#options;
    this.#dispatcher ??= system.spawn(
      actor(this.#protocol, {
        // Drop the oldest value on overflow, as subscription buffers do: for data such as prices, the latest
        // value matters most.
        mailbox: bounded(dispatcherMailboxMax, 'drop-oldest'),
        // The handler fails if an interceptor throws. That loses a value without a dead letter, so report a
        // gap. Resume instead of restarting, because too many restarts would stop the dispatcher permanently.
        supervise: () => {
          this.reportTopicGap(allTopics);
          return resume();
        },
        on: {
          publish: (_ctx, { topic, value, original }) => this.#findTopic(topic)?.deliver(value, original),
        },
      }),
    );
    const number = registrations.add(name, this.#dispatcher);
    const topic = new SubscribedTopic(schema, sync()?.peers() ?? [], runtime);
    this.#subscribedTopics.set(name, { topic, number });
    return topic;
  }

  readonly #removeSubscription = (subscription: TopicSubscription): void => {
    const { name } = subscription;
    const topic = this.#findTopic(name);
    if (topic?.subscriptions.delete(subscription) !== true || topic.subscriptions.size > 0) return;
    topic.stop();
    this.#subscribedTopics.delete(name);
    if (this.#dispatcher !== undefined) this.#options.registrations.remove(name, this.#dispatcher);
  };

  #validatePublication({ topic, value }: Publication): SchemaResult<Publication> {
    const schema = this.#findTopic(topic)?.schema;
    if (schema === undefined) return { value: { topic, value } };
    const result = validate(schema, value);
    if (result.issues !== undefined) return result;
    return { value: { topic, value: result.value, original: { value, schema } } };
  }

  async #followDeadLetters(): Promise<void> {
    const letters = this.#options.system.deadLetters({ bufferMax: deadLetterBufferMax });
    let missed = 0;
    for await (const letter of letters) {
      if (letter.message.name === 'publish') this.#reportDeadLetter(letter);
      if (letters.missed === missed) continue;
      missed = letters.missed;
      this.reportTopicGap(allTopics);
      const sync = this.hasPublished ? this.#options.sync() : undefined;
      for (const nodeId of sync?.peers() ?? []) sync?.reportLoss(nodeId, allTopics);
    }
  }

  /** Notifies the subscribers, if any, for whom a dead letter was intended. */
  #reportDeadLetter({ recipient, message, reason }: DeadLetter): void {
    const { directory, sync } = this.#options;
    const name = (message.payload as Partial<Publication> | null | undefined)?.topic;
    if (recipient === this.#dispatcher?.address) {
      // A payload that could not be decoded names no topic.
      if (typeof name !== 'string') return this.reportTopicGap(allTopics);
      for (const subscription of this.#findTopic(name)?.subscriptions ?? []) subscription.recordMissedValue();
    } else if (typeof name === 'string') {
      const dispatcher = directory.find(name, this.#protocol).find(({ address }) => address === recipient);
      // If the session with a peer has ended, values of any topic may be lost, not only the one in this dead
      // letter. The peer discards the messages that it had acknowledged but not yet delivered because they
      // were waiting behind an incomplete large message.
      const hasSessionEnded = reason === 'link-lost' || reason === 'no-route';
      if (dispatcher !== undefined)
        sync()?.reportLoss(directory.nodeOf(dispatcher), hasSessionEnded ? allTopics : name);
    }
  }
}
