// The gateway's options, with their defaults and validation rules.

import type { Authenticate, User } from '@actor/core';
import { optionRules as rules, OptionTable, type SettledOptions } from '@actor/core/plugin';
import { parseSubnet } from './access/remote-address.ts';

/** The `info` object of an OpenAPI document. */
export interface OpenApiInfo {
  /**
   * The title of the API.
   * @defaultValue 'Actors'
   */
  readonly title?: string | undefined;
  /**
   * The version of the API.
   * @defaultValue '1'
   */
  readonly version?: string | undefined;
  /** The description of the API. */
  readonly description?: string | undefined;
  /** The license of your API, with its SPDX `identifier` or its `url`. */
  readonly license?:
    | {
        /** The name of the license. */
        readonly name: string;
        /** The SPDX identifier, such as `MIT`. */
        readonly identifier?: string | undefined;
        /** The URL of the license's text. */
        readonly url?: string | undefined;
      }
    | undefined;
}

export interface GatewayOptions<U extends User = User> {
  /**
   * Identifies a client's user from `{ token, cookies, headers }`. It returns `{ subject, expiresAtMs? }`
   * with any fields of your own, or undefined to reject the client. It is called for each connection, each
   * token refresh and each HTTP request. Unless it returns `expiresAtMs`, it is called again with the same
   * credentials every `recheckMs`.
   */
  readonly authenticate: Authenticate<U>;
  /**
   * The name that identifies this gateway across nodes. Gateways with the same name are replicas: a client
   * can resume its session through any of them, and `end(subject)` applies to all of them. Gateways that
   * authenticate differently need different names.
   * @defaultValue the `path`
   */
  readonly name?: string | undefined;
  /**
   * The origins from which browsers may call the gateway, such as `https://shop.example`. The gateway's own
   * origin is always allowed. Behind a proxy that rewrites `Host`, list your own origin too.
   * @defaultValue none
   */
  readonly origins?: readonly string[] | undefined;
  /**
   * The IP addresses or CIDR ranges of your proxies, such as
   * `10.0.0.0/8`. The gateway trusts the `X-Forwarded-For` header only from these addresses when it
   * determines the `remoteAddress` that it passes to `authenticate`.
   * @defaultValue none
   */
  readonly trustedProxies?: readonly string[] | undefined;
  /**
   * Adds the header `actor-owner` to the response of each authorized HTTP call. It holds the id of the node that
   * owns the actor, so that a load balancer can send later calls there. The load balancer should remove it.
   * @defaultValue false
   */
  readonly ownerHeader?: boolean | undefined;
  /**
   * The URL path under which the gateway is served.
   * @defaultValue '/actors'
   */
  readonly path?: string | undefined;
  /**
   * The title, version, description and license in the OpenAPI document.
   * @defaultValue the title 'Actors' and the version '1'
   */
  readonly openApi?: OpenApiInfo | undefined;
  /**
   * The largest frame or HTTP body that a client may send, in bytes.
   * @defaultValue 65,536
   */
  readonly frameMaxBytes?: number | undefined;
  /**
   * The maximum number of calls that a WebSocket session starts per second. Further calls wait. The same
   * limit applies to all HTTP requests of a user together, but excess requests get status 429 instead of
   * waiting.
   * @defaultValue 100
   */
  readonly callsPerSecond?: number | undefined;
  /**
   * The maximum number of open asks per session. The same limit applies separately to open streams. Further
   * asks wait, and further streams are rejected.
   * @defaultValue 32
   */
  readonly openCallsMax?: number | undefined;
  /**
   * The maximum number of subscriptions per session.
   * @defaultValue 100
   */
  readonly topicsMax?: number | undefined;
  /**
   * The maximum number of distinct topics that the clients of this node may subscribe to. Each topic counts
   * towards the node's limit of 100,000 receptionist registrations.
   * @defaultValue 50,000
   */
  readonly nodeTopicsMax?: number | undefined;
  /**
   * The maximum number of watches and presence joins of a session. They count towards neither `openCallsMax` nor
   * `callsPerSecond`.
   * @defaultValue 100
   */
  readonly viewsMax?: number | undefined;
  /**
   * The maximum number of distinct views that one user watches on this node, in all sessions and requests
   * together. Views are distinct if their actor, name or parameters differ.
   * @defaultValue 500
   */
  readonly subjectViewsMax?: number | undefined;
  /**
   * The maximum number of distinct views that the clients of this node watch.
   * @defaultValue 50,000
   */
  readonly nodeViewsMax?: number | undefined;
  /**
   * The number of bytes that a client may leave unacknowledged before its streams pause and its calls wait.
   * It is also the maximum size of a reply. A view's whole value must be 1 KiB smaller.
   * @defaultValue 1,048,576
   */
  readonly sessionMaxBytes?: number | undefined;
  /**
   * The memory budget of one user on this node, in bytes. It covers the user's queued and running calls,
   * which may use up to half of it, and output that the user's clients have not acknowledged. When the budget
   * is exceeded, the user's disconnected sessions are ended first. If that is not enough, calls and replies
   * fail with ACTOR_SEND_QUEUE_FULL.
   * @defaultValue 16,777,216
   */
  readonly subjectMaxBytes?: number | undefined;
  /**
   * The maximum number of sessions per user on this node. At the limit, a new session replaces a disconnected
   * one.
   * @defaultValue 100
   */
  readonly subjectSessionsMax?: number | undefined;
  /**
   * The maximum number of sessions on this node.
   * @defaultValue 100,000
   */
  readonly sessionsMax?: number | undefined;
  /**
   * The maximum number of connections that may be waiting for authentication. The same limit applies
   * separately to HTTP requests, and to the periodic calls of `authenticate`, which wait at the limit.
   * @defaultValue 1,000
   */
  readonly handshakesMax?: number | undefined;
  /**
   * The maximum timeout of an ask, in milliseconds. It caps the timeout that the client requests.
   * @defaultValue 120,000
   */
  readonly askMaxMs?: number | undefined;
  /**
   * How long a disconnected session can be resumed, in milliseconds.
   * @defaultValue 30,000
   */
  readonly resumeMs?: number | undefined;
  /**
   * How often a connection is pinged, in milliseconds. Keep it below the idle timeout of your proxy.
   * @defaultValue 25,000
   */
  readonly beatMs?: number | undefined;
  /**
   * How often `authenticate` runs again for sessions and event streams, and `to` and `allow` for open streams, watches
   * and subscriptions, in milliseconds.
   * @defaultValue 60,000
   */
  readonly recheckMs?: number | undefined;
}

export type Settings = SettledOptions<GatewayOptions, 'name'>;

/** The timeout of an ask whose client doesn't specify one. */
export const defaultAskTimeoutMs = 5_000;

/**
 * Normalizes a value to the form of an `Origin` header, or returns undefined if it is not a valid origin.
 * Custom schemes such as `capacitor://localhost` are allowed.
 */
export function parseOrigin(text: unknown): string | undefined {
  if (typeof text !== 'string' || text.includes('*') || !URL.canParse(text.trim())) return undefined;
  const { protocol, host, pathname, search, username } = new URL(text.trim());
  const isBare = host !== '' && ['', '/'].includes(pathname) && search === '' && username === '';
  return isBare ? `${protocol}//${host}` : undefined;
}

const originRule = rules.that(
  (value) => parseOrigin(value) !== undefined,
  "an origin with a scheme and without a path or '*', such as 'https://shop.example'",
);
const subnetRule = rules.that(
  (value) => parseSubnet(value) !== undefined,
  "an IP address or a CIDR range, such as '10.0.0.0/8'",
);
const intervalRule = rules.whole(10, 3_600_000);

const license = new OptionTable<NonNullable<OpenApiInfo['license']>, 'identifier' | 'url'>(
  {
    name: { rule: rules.text(), required: true },
    identifier: { rule: rules.text() },
    url: { rule: rules.text() },
  },
  {
    together: ({ identifier, url }) => ({
      url: identifier !== undefined && url !== undefined && "can't be combined with identifier",
    }),
  },
);

export const openApiOptions: OptionTable<OpenApiInfo, 'description' | 'license'> = new OptionTable({
  title: { rule: rules.text(), default: 'Actors' },
  version: { rule: rules.text(), default: '1' },
  description: { rule: rules.text() },
  license: { rule: license.rule },
});

export const gatewayOptions: OptionTable<GatewayOptions, 'name'> = new OptionTable(
  {
    authenticate: { rule: rules.callable, required: true },
    name: {
      rule: rules.matching(/^\S(.{0,254}\S)?$/, "a name of 1 to 256 characters, such as 'staff'"),
    },
    origins: { rule: rules.listOf(originRule), default: [] },
    trustedProxies: { rule: rules.listOf(subnetRule), default: [] },
    ownerHeader: { rule: rules.flag, default: false },
    path: {
      rule: rules.matching(/^(\/[\w.~-]+)+\/?$/, "a path that starts with '/', such as '/actors'"),
      default: '/actors',
    },
    openApi: { rule: openApiOptions.rule, default: {} },
    frameMaxBytes: { rule: rules.whole(1_024, 4_194_304), default: 65_536 },
    callsPerSecond: { rule: rules.whole(1), default: 100 },
    openCallsMax: { rule: rules.whole(1, 65_536), default: 32 },
    topicsMax: { rule: rules.whole(1, 10_000), default: 100 },
    nodeTopicsMax: { rule: rules.whole(1, 100_000), default: 50_000 },
    viewsMax: { rule: rules.whole(1, 10_000), default: 100 },
    subjectViewsMax: { rule: rules.whole(1), default: 500 },
    nodeViewsMax: { rule: rules.whole(1), default: 50_000 },
    sessionMaxBytes: { rule: rules.whole(65_536, 8_388_608), default: 1_048_576 },
    subjectMaxBytes: { rule: rules.whole(65_536), default: 16_777_216 },
    subjectSessionsMax: { rule: rules.whole(1), default: 100 },
    sessionsMax: { rule: rules.whole(1), default: 100_000 },
    handshakesMax: { rule: rules.whole(1), default: 1_000 },
    askMaxMs: { rule: intervalRule, default: 120_000 },
    resumeMs: { rule: intervalRule, default: 30_000 },
    beatMs: { rule: intervalRule, default: 25_000 },
    recheckMs: { rule: intervalRule, default: 60_000 },
  },
  {
    together: ({ sessionMaxBytes, subjectMaxBytes }) => ({
      subjectMaxBytes: subjectMaxBytes < sessionMaxBytes && 'must be at least sessionMaxBytes',
    }),
  },
);
