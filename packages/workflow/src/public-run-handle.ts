// The handle that applications get. It adds the run's view, and lets a gateway's `to` function return the handle.

import { type ActorRef, live, type LiveOptions, type LiveView, protocol, type Protocol } from '@actor/core';
import { type ClientCallTarget, createClientRef } from './handle/client-calls.ts';
import type { ValueCodec } from './history/values.ts';
import { disablePayloadTransform } from './run-actor.ts';
import { RemoteRunHandle } from './handle/run-handle.ts';
import { runProtocol } from './handle/run-protocol.ts';
import { createRunViewDecoder } from './handle/run-view.ts';
import type { WorkflowMessages } from './contract/run.ts';
import type { RunView } from './contract/status.ts';

export class PublicRunHandle extends RemoteRunHandle {
  readonly #target: ClientCallTarget;

  constructor(target: ClientCallTarget) {
    super(target.id, target.ref, target.protocol, target.runtime);
    this.#target = target;
  }

  watch(options?: LiveOptions): LiveView<RunView> {
    return live(this.#target.ref, options)['workflow-view']();
  }

  toClientRef(): ActorRef {
    return createClientRef(this.#target);
  }
}

/**
 * Returns the messages that clients can send, with the schemas that the run applies.
 * @param isHosted - True if this node has the workflow's code. Only then is it certain that the run strips the same
 * fields from an input as the gateway, which can therefore forward the input as the client sent it.
 */
export function toClientProtocol(
  workflowProtocol: Protocol,
  isHosted: boolean,
  values: ValueCodec,
): Protocol {
  const derived: Protocol = runProtocol(workflowProtocol as Protocol<WorkflowMessages>);
  const messages = Object.entries(derived.messages).map(([name, spec]) => {
    const method = derived.methods.get(name);
    if (method?.view !== undefined && method.reply !== undefined)
      return [name, { ...spec, reply: createRunViewDecoder(method.reply, values) }] as const;
    const isStart = name === 'run' || (name === 'start' && !workflowProtocol.methods.has(name));
    return [name, isStart && isHosted ? disablePayloadTransform(spec) : spec] as const;
  });
  return protocol(derived.name, Object.fromEntries(messages));
}
