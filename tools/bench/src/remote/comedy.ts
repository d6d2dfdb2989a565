// The comedy library with a remote actor. Its listener starts a process for the actor, which replies over
// TCP.
import { createSystem, type ActorRef, type ActorSystem } from 'comedy';
import { freePorts } from '../../../testing/free-port.mjs';
import type { Received, RemoteClient } from './contender.ts';
import type { Message } from './kinds.ts';

/** comedy sends this class's source code to the other process, so it must be self-contained. */
class ComedyReceiver {
  messages = 0;

  tell(message: Message): void {
    if (message.id > 0) this.messages++;
  }

  ask(message: Message): number {
    return message.id;
  }

  received(): Received {
    return { messages: this.messages, bytes: 0 };
  }
}

export class ComedyClient implements RemoteClient {
  readonly #system: ActorSystem;
  readonly #actor: ActorRef;

  private constructor(system: ActorSystem, actor: ActorRef) {
    this.#system = system;
    this.#actor = actor;
  }

  static async connect(): Promise<ComedyClient> {
    const system = createSystem({ test: true, config: {} });
    const [port = 0] = await freePorts(1);
    const at = { host: '127.0.0.1', port };
    await system.listen(at.port, at.host);
    const root = await system.rootActor();
    return new ComedyClient(system, await root.createChild(ComedyReceiver, { mode: 'remote', ...at }));
  }

  tell(_kind: number, message: Message): boolean {
    void this.#actor.send('tell', message);
    return true;
  }

  ask(_kind: number, message: Message): Promise<number> {
    return this.#actor.sendAndReceive('ask', message) as Promise<number>;
  }

  /** Not supported over comedy's JSON channel, so the binary workload skips this contender. */
  tellBytes(): boolean {
    return false;
  }

  received(): Promise<Received> {
    return this.#actor.sendAndReceive('received') as Promise<Received>;
  }

  async stop(): Promise<void> {
    await this.#system.destroy();
  }
}
