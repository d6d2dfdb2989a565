// One host of etcd by the package etcd3, over one connection. The package itself would sign in over a new connection each time, and leave it
// open: here each call gets its token from an interceptor, which signs in through the same client.

import grpc from '@grpc/grpc-js';
import type { Runtime } from '@actor/core';
import {
  castGrpcError,
  Etcd3,
  EtcdAuthenticationFailedError,
  EtcdInvalidAuthTokenError,
  EtcdPermissionDeniedError,
  GRPCFailedPreconditionError,
  GRPCInvalidArgumentError,
  GRPCUnauthenticatedError,
  type IOptions,
} from 'etcd3';
import { EtcdChannel } from './etcd-channel.ts';
import type { EtcdSettings } from './options.ts';

type Policy = NonNullable<NonNullable<IOptions['faultHandling']>['global']>;

/** Tries once: whoever asks decides what comes next. Async, since the package also throws through it and catches promises. */
const once = {
  execute: async (body: (context: { readonly signal: AbortSignal }) => unknown) =>
    body({ signal: new AbortController().signal }),
} as unknown as Policy;

const withoutLineEnd = (text: string): string => text.replace(/\r?\n$/, '');

const refusals = [
  EtcdAuthenticationFailedError,
  EtcdPermissionDeniedError,
  // A token that etcd has forgotten, or that is from before users have changed.
  EtcdInvalidAuthTokenError,
  GRPCUnauthenticatedError,
  // A user where etcd has none, and none where etcd wants one.
  GRPCFailedPreconditionError,
  GRPCInvalidArgumentError,
];
const { UNAUTHENTICATED, PERMISSION_DENIED, FAILED_PRECONDITION, INVALID_ARGUMENT } = grpc.status;
const refusalCodes: readonly number[] = [
  UNAUTHENTICATED,
  PERMISSION_DENIED,
  FAILED_PRECONDITION,
  INVALID_ARGUMENT,
];

/** Does etcd refuse this client, rather than its question? */
export function isRefusal(error: unknown): boolean {
  return refusals.some((refusal) => error instanceof refusal);
}

/** gRPC can't end a dial before the other side answers: a short time would leave many of them. */
const dialMaxMs = 10_000;

interface Connected {
  readonly etcd: Etcd3;
  readonly channel: EtcdChannel;
  readonly sinceMs: number;
}

export class EtcdClient {
  readonly #host: string;
  readonly #settings: EtcdSettings;
  readonly #runtime: Runtime;
  #connected: Connected | undefined;
  #token: Promise<string> | undefined;

  constructor(host: string, settings: EtcdSettings, runtime: Runtime) {
    this.#host = host;
    this.#settings = settings;
    this.#runtime = runtime;
  }

  /** Where etcd refuses something, the token may be too old while the user is in order: the password is given once more. */
  async ask<T>(body: (etcd: Etcd3, options: { readonly deadline: number }) => Promise<T>): Promise<T> {
    const hadToken = this.#token !== undefined;
    const attempt = (): Promise<T> => this.open((etcd) => body(etcd, this.#deadline()));
    try {
      return await attempt();
    } catch (error) {
      if (!hadToken || !isRefusal(error)) throw error;
      return attempt();
    }
  }

  /** For calls that go on: they have no deadline, and are tried once, as whoever begins one has asked something just before. */
  async open<T>(body: (etcd: Etcd3) => Promise<T>): Promise<T> {
    try {
      return await body(this.#connect().etcd);
    } catch (error) {
      // What comes of a stream has no type of its own yet.
      throw castGrpcError(error as Error);
    }
  }

  /**
   * After a failure, gRPC itself ends a connection that answers no ping and connects again. Only a dial that hangs is begun anew here.
   * @param isOver - the connection ends in any case, and a next call signs in anew
   */
  disconnect(isOver: boolean): void {
    if (isOver) this.#token = undefined;
    if (this.#connected === undefined) return;
    const { channel, sinceMs } = this.#connected;
    const isStuck = channel.isConnecting && this.#runtime.monotonicMs() - sinceMs >= dialMaxMs;
    if (!isOver && !isStuck) return;
    this.#connected = undefined;
    channel.end();
  }

  #connect(): Connected {
    if (this.#connected !== undefined) return this.#connected;
    const channel = new EtcdChannel(this.#host, this.#settings);
    const options: grpc.ClientOptions = {
      channelOverride: channel,
      ...(this.#settings.auth === undefined
        ? {}
        : { interceptors: [(call, next) => this.#withToken(next(call), call)] }),
    };
    const etcd = new Etcd3({
      hosts: [this.#host],
      faultHandling: { global: once, host: () => once },
      grpcOptions: options,
    });
    this.#connected = { etcd, channel, sinceMs: this.#runtime.monotonicMs() };
    return this.#connected;
  }

  #deadline(): { readonly deadline: number } {
    return { deadline: this.#runtime.wallMs() + this.#settings.requestTimeoutMs };
  }

  #withToken(
    call: ConstructorParameters<typeof grpc.InterceptingCall>[0],
    { method_definition: { path } }: grpc.InterceptorOptions,
  ): grpc.InterceptingCall {
    return new grpc.InterceptingCall(call, {
      start: (metadata, listener, start) => {
        if (path.endsWith('/Authenticate')) return start(metadata, listener);
        const token = (this.#token ??= this.#signIn());
        const forget = (): void => {
          if (this.#token === token) this.#token = undefined;
        };
        token.then(
          (text) => {
            metadata.set('token', text);
            start(metadata, {
              onReceiveStatus: (status, pass) => {
                if (refusalCodes.includes(status.code)) forget();
                pass(status);
              },
            });
          },
          (error: Error) => {
            forget();
            const code = isRefusal(error) ? UNAUTHENTICATED : grpc.status.UNAVAILABLE;
            listener.onReceiveStatus({ code, details: error.message, metadata: new grpc.Metadata() });
          },
        );
      },
    });
  }

  async #signIn(): Promise<string> {
    const { username: name = '', password = '' } = this.#settings.auth ?? {};
    const { auth } = this.#connect().etcd;
    const bare = { name: withoutLineEnd(name), password: withoutLineEnd(password) };
    try {
      return (await auth.authenticate(bare, this.#deadline())).token;
    } catch (error) {
      if (!isRefusal(error) || (bare.name === name && bare.password === password)) throw error;
      // The user may have been created from the same file, with its line end.
      return (await auth.authenticate({ name, password }, this.#deadline())).token;
    }
  }
}
