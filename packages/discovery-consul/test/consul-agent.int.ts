// A real Consul agent for tests. It listens only on loopback, on ports chosen here, and has update checks disabled.

import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../../tools/testing/free-port.mjs';

const finder = fileURLToPath(new URL('../../../tools/servers/consul.mjs', import.meta.url));
const found = JSON.parse(spawnSync(process.execPath, [finder], { encoding: 'utf8' }).stdout) as {
  readonly folder?: string;
  readonly why?: string;
};

/** Without Consul the tests are skipped, unless REQUIRE_CONSUL is set. */
export const hasConsul: boolean = found.folder !== undefined;
if (!hasConsul && process.env['REQUIRE_CONSUL']) throw new Error(`Consul is required, but ${found.why}.`);
if (!hasConsul) console.warn(`\n  !! The tests against a real Consul are SKIPPED: ${found.why}.\n`);

export const hasIpv6: boolean = await canListen(0, '::1');

export interface AgentOptions {
  /** Enables ACLs with a default policy of deny. */
  readonly acl?: boolean;
  /** Opens an HTTPS port that requires a client certificate from this CA. */
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string };
  /** Runs a server that keeps its state on disk. By default the agent runs in development mode and loses everything when it ends. */
  readonly isPersistent?: boolean;
}

export interface CatalogEntry {
  readonly Service: { readonly ID: string; readonly Meta: Readonly<Record<string, string>> };
  readonly Checks: readonly { readonly CheckID: string; readonly Status: string }[];
}

export class ConsulAgent {
  readonly rootToken: string = randomUUID();
  readonly port: number;
  readonly httpsPort: number;
  readonly url: string;
  readonly socketPath: string;
  readonly #folder = mkdtempSync(join(tmpdir(), 'actor-consul-'));
  readonly #args: readonly string[];
  #process: ChildProcess | undefined;

  private constructor([http = 0, https = 0, serf, server]: readonly number[], options: AgentOptions) {
    const { acl, tls, isPersistent } = options;
    this.port = http;
    this.httpsPort = https;
    this.url = `http://127.0.0.1:${http}`;
    this.socketPath = join(this.#folder, 'http.sock');
    const config = {
      node_name: 'agent',
      bind_addr: '127.0.0.1',
      client_addr: '127.0.0.1',
      addresses: { http: `127.0.0.1 ${hasIpv6 ? '::1 ' : ''}unix://${this.socketPath}` },
      ports: { http, https: tls ? https : -1, serf_lan: serf, server, serf_wan: -1, dns: -1, grpc: -1 },
      disable_update_check: true,
      connect: { enabled: false },
      log_level: 'info',
      ...(isPersistent && {
        server: true,
        bootstrap: true,
        data_dir: join(this.#folder, 'data'),
        performance: { raft_multiplier: 1 },
      }),
      ...(acl && {
        primary_datacenter: 'dc1',
        acl: {
          enabled: true,
          default_policy: 'deny',
          tokens: { master: this.rootToken, agent: this.rootToken },
        },
      }),
      ...(tls && {
        verify_incoming_https: true,
        ca_file: this.#write('ca.pem', tls.ca),
        cert_file: this.#write('cert.pem', tls.cert),
        key_file: this.#write('key.pem', tls.key),
      }),
    };
    const file = this.#write('config.json', JSON.stringify(config));
    this.#args = ['agent', ...(isPersistent ? [] : ['-dev']), '-config-file', file];
  }

  static async start(options: AgentOptions = {}): Promise<ConsulAgent> {
    const agent = new ConsulAgent(await freePorts(4), options);
    try {
      await agent.run();
    } catch (error) {
      await agent.close();
      throw error;
    }
    return agent;
  }

  /** Starts the process, and resolves when Consul has a leader and lists the agent as healthy. */
  async run(): Promise<void> {
    const child = spawn(join(found.folder ?? '', 'consul'), this.#args, { env: { CHECKPOINT_DISABLE: '1' } });
    this.#process = child;
    let log = '';
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => void (log = (log + text).slice(-4_000)));
    // Until this message, another process could be listening on the port.
    let isListening = false;
    for (let attempt = 0; attempt < 2_000 && child.exitCode === null; attempt += 1) {
      isListening ||= log.includes('Consul agent running');
      const checks = isListening ? await this.call('GET', '/v1/health/node/agent').catch(() => '') : '';
      if (checks.includes('passing')) return;
      await setTimeout(20);
    }
    throw new Error(`Consul did not start:\n${log}`);
  }

  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const child = this.#process;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    child.kill(signal);
    await once(child, 'exit');
  }

  async close(): Promise<void> {
    await this.kill();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  /** Calls the HTTP API with the root token, and returns the body. */
  async call(method: 'GET' | 'PUT' | 'DELETE', path: string, body?: unknown): Promise<string> {
    const response = await fetch(this.url + path, {
      method,
      headers: { 'x-consul-token': this.rootToken },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`);
    return text;
  }

  /** Returns all instances of a service in the catalog, healthy or not. */
  async instances(service: string): Promise<readonly CatalogEntry[]> {
    return JSON.parse(await this.call('GET', `/v1/health/service/${service}`)) as CatalogEntry[];
  }

  /** Creates a token that has only this policy. */
  async createToken(rules: string): Promise<{ readonly AccessorID: string; readonly SecretID: string }> {
    const Name = randomUUID();
    await this.call('PUT', '/v1/acl/policy', { Name, Rules: rules });
    return JSON.parse(await this.call('PUT', '/v1/acl/token', { Policies: [{ Name }] }));
  }

  #write(name: string, content: string): string {
    const path = join(this.#folder, name);
    writeFileSync(path, content);
    return path;
  }
}

async function canListen(port: number, host: string): Promise<boolean> {
  const server = createServer().listen(port, host);
  try {
    await once(server, 'listening');
  } catch {
    return false;
  }
  await once(server.close(), 'close');
  return true;
}
