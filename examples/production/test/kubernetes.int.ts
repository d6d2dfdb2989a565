// Emulates Kubernetes on this machine for one manifest: pod names, addresses, volumes, environment variables,
// probes and rolling updates. Pods discover each other through DNS, and clients connect through a service
// whose endpoints are updated with a delay.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NameServer } from '../../../packages/discovery-dns/test/name-server.int.ts';
import { ip, Pod } from './pod.int.ts';
import { command, imageEnvironment, manifest, type Service, type Workload } from './recipe.ts';
import { type Endpoint, ServiceProxy } from './service.int.ts';

const namespace = 'default';
/** The delay before a pod change reaches the service's endpoints. */
const propagationDelayMs = 1_000;

export class Kubernetes {
  readonly pods: Pod[] = [];
  readonly exits: (number | string)[] = [];
  readonly #workload: Workload;
  readonly #services: readonly Service[];
  readonly #variables: Readonly<Record<string, string>>;
  readonly #probeTimeoutMs: number;
  readonly #bridge = `k${process.pid}`;
  readonly #net = `10.${100 + (process.pid % 100)}.${Math.floor(process.pid / 100) % 250}`;
  readonly #folder = mkdtempSync(join(tmpdir(), 'pods-'));
  readonly #service = new ServiceProxy(() => this.#endpoints);
  #nameServer: NameServer | undefined;
  #endpoints: readonly Endpoint[] = [];
  #addresses = 1;
  #suffixes = 0;

  /** @param variables - Overrides for the manifest's environment variables. */
  constructor(recipe: string, variables: Readonly<Record<string, string>>, probeTimeoutMs: number) {
    ({ workload: this.#workload, services: this.#services } = manifest(recipe));
    this.#variables = variables;
    this.#probeTimeoutMs = probeTimeoutMs;
  }

  /** Starts the pods, and resolves when all are ready. */
  async open(): Promise<void> {
    ip(`link add ${this.#bridge} type bridge`);
    ip(`address add ${this.#net}.1/24 dev ${this.#bridge}`);
    ip(`link set ${this.#bridge} up`);
    this.#nameServer = await NameServer.open(`${this.#net}.1`, 53);
    writeFileSync(join(this.#folder, 'resolv.conf'), `nameserver ${this.#net}.1\n`);
    await this.#service.open();
    const { kind, spec } = this.#workload;
    for (let number = 0; number < spec.replicas; number += 1)
      this.#start(kind === 'StatefulSet' ? `shop-${number}` : this.#newName());
    await Promise.all(this.pods.map((pod) => pod.ready()));
    await this.#propagateEndpoints();
  }

  /** The port on which clients reach the application. */
  get port(): number {
    return this.#service.port;
  }

  /** Performs a rolling update. */
  async rollingUpdate(): Promise<void> {
    const ends: Promise<void>[] = [];
    for (const pod of this.pods.toReversed()) {
      if (this.#workload.kind === 'StatefulSet') {
        await this.#delete(pod);
        await this.#start(pod.name).ready();
      } else {
        await this.#start(this.#newName()).ready();
        // Start the next pod while this one terminates.
        ends.push(this.#delete(pod));
      }
      void this.#propagateEndpoints();
    }
    await Promise.all(ends);
  }

  async close(): Promise<void> {
    await Promise.all(this.pods.map((pod) => this.#delete(pod)));
    await this.#service.close();
    await this.#nameServer?.close();
    ip(`link delete ${this.#bridge}`);
    rmSync(this.#folder, { recursive: true });
  }

  #newName = (): string => `shop-7d4b9c-${(this.#suffixes += 1)}`;

  #start(name: string): Pod {
    const { spec } = this.#workload.spec.template;
    const [container] = spec.containers;
    const host = `${this.#net}.${(this.#addresses += 1)}`;
    const pod = new Pod({
      name,
      host,
      container,
      bridge: this.#bridge,
      resolver: join(this.#folder, 'resolv.conf'),
      command: command(),
      env: this.#environment(name, host),
      graceSeconds: spec.terminationGracePeriodSeconds,
      probeTimeoutMs: this.#probeTimeoutMs,
    });
    this.pods.push(pod);
    this.#publish();
    return pod;
  }

  async #delete(pod: Pod): Promise<void> {
    const exit = pod.delete();
    void this.#propagateEndpoints();
    this.exits.push(await exit);
    this.pods.splice(this.pods.indexOf(pod), 1);
    this.#publish();
  }

  #environment(name: string, host: string): Record<string, string> {
    const [{ env, volumeMounts = [] }] = this.#workload.spec.template.spec.containers;
    const fields: Readonly<Record<string, string>> = {
      'metadata.name': name,
      'metadata.namespace': namespace,
      'status.podIP': host,
    };
    const values: Record<string, string> = {};
    for (const variable of env) {
      const field = fields[variable.valueFrom?.fieldRef?.fieldPath ?? ''];
      const value = variable.value?.replaceAll(/\$\((\w+)\)/g, (_, other: string) => values[other] ?? '');
      values[variable.name] = value ?? field ?? `the secret ${variable.name} of this test`;
    }
    const disk = join(this.#folder, name);
    for (const { mountPath } of volumeMounts) {
      mkdirSync(disk, { recursive: true });
      for (const [key, value] of Object.entries(values))
        if (`${value}/`.startsWith(`${mountPath}/`)) values[key] = value.replace(mountPath, disk);
    }
    return { ...imageEnvironment(), ...values, ...this.#variables };
  }

  /** Updates the DNS records of the headless service immediately. */
  #publish(): void {
    const [{ metadata } = { metadata: { name: '' } }] = this.#services.filter(
      ({ spec }) => spec.clusterIP === 'None',
    );
    const hosts = this.pods.map(({ host }) => host);
    this.#nameServer?.set(`${metadata.name}.${namespace}.svc.cluster.local`, 'A', hosts);
  }

  /** Updates the service's endpoints after the propagation delay. Only new connections are affected. */
  async #propagateEndpoints(): Promise<void> {
    const [{ ports }] = this.#workload.spec.template.spec.containers;
    const port = ports.find(({ name }) => name === 'http')?.containerPort ?? 0;
    const endpoints = this.pods.flatMap(({ host, isReady, isTerminating }) =>
      isReady && !isTerminating ? [{ host, port }] : [],
    );
    await new Promise((resolve) => setTimeout(resolve, propagationDelayMs));
    this.#endpoints = endpoints;
  }
}
