// A tab of one of the identity provider's users. It makes calls and follows the staff's topic until the end of the run,
// whatever happens to its login.
import { type Client, connect } from '@actor/client';
import { messageOf } from '@actor/core/plugin';
import { type Account, oneEuro } from './contract.ts';
import { type StaffName, staffTopic } from './identity-provider.ts';
import { workUntilMs } from './scenario.ts';
import type { Shared } from './shared.ts';

export class StaffPage {
  readonly client: Client;
  readonly #shared: Shared;
  readonly #user: StaffName;
  readonly #calls: string[] = [];
  #newestValueMs = 0;
  #connectionCount = 0;
  #subscriptionError: unknown;

  constructor(shared: Shared, user: StaffName) {
    const { simulation, internet } = (this.#shared = shared);
    const runtime = simulation.runtime(`tab of ${user}`);
    const WebSocket = internet.socketClass(runtime, () => ((this.#connectionCount += 1), {}));
    this.#user = user;
    this.client = connect({ url: 'http://shop.test', token: user, runtime, WebSocket, onError: () => {} });
    const { ready } = this.client.subscribe<typeof staffTopic>(
      staffTopic.name,
      (atMs) => (this.#newestValueMs = Math.max(this.#newestValueMs, atMs)),
      { onError: (error) => (this.#subscriptionError = error) },
    );
    // `onError` gets the same error.
    ready.catch(() => {});
    const work = (): void => {
      if (simulation.nowMs > workUntilMs) return;
      this.probe();
      runtime.after(700, work);
    };
    work();
  }

  probe(): void {
    const { simulation, calls, provider } = this.#shared;
    const user = this.#user;
    const payment = { id: `${user}/${this.#calls.length}`, amount: oneEuro };
    const isForbidden = user === 'revoked' && simulation.nowMs >= provider.enforcedFromMs;
    const timeoutMs = 9_000;
    this.#calls.push(payment.id);
    calls.make(payment.id, { kind: 'ask', user, isForbidden }, timeoutMs, () =>
      this.client.ref<typeof Account>('account').ask.pay(payment, { timeoutMs }),
    );
  }

  *violations(): Generator<string> {
    const { calls, provider, scenario } = this.#shared;
    const [user, error] = [this.#user, this.#subscriptionError];
    if (user === 'stays') {
      if (error !== undefined) yield `outage: the subscription of a valid login ended: ${messageOf(error)}`;
    } else if (this.#newestValueMs >= provider.enforcedFromMs)
      yield `revocation: the ${user} user got a value of ${this.#newestValueMs} ms, after ${provider.enforcedFromMs} ms`;
    else if (error === undefined) yield `unaware: the subscription of the ${user} user got no error`;
    if (user === 'revoked') return;
    if (!calls.isDone(this.#calls.at(-1) ?? '')) yield `progress: the last ask of the user "${user}" failed`;
    // Raft fails calls when it first assigns the shards.
    if (scenario.kind !== 'calm' || scenario.hasRaft) return;
    const failed = this.#calls.filter((id) => !calls.isDone(id));
    if (failed.length > 0 || this.#connectionCount > 1)
      yield `outage: the user "${user}" made ${this.#connectionCount} connections, and ${failed.length} calls failed`;
  }
}
