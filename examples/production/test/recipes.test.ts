// Checks that each deployment file matches the application's environment variables, ports, probes and
// shutdown time.

import { readFileSync } from 'node:fs';
import { productionShutdown } from '@actor/core/internal';
import { describe, expect, test } from 'vitest';
import { command, manifest, read, yaml } from './recipe.ts';

const program = read('src/server.ts');
const settings = read('../../docs/reference/serve.md');
/** The variables that the application reads, and the documented ones of `serve`. */
const variables = new Set(
  [...program.matchAll(/^ {2}([A-Z_]+)/gm), ...settings.matchAll(/`([A-Z_]+)`/g)].map(([, name]) => name),
);
const ops = (file: string): string =>
  readFileSync(new URL(`../../../packages/ops/src/${file}`, import.meta.url), 'utf8');
const adminPort = Number(/port: \{.*default: ([\d_]+)/.exec(ops('admin.ts'))?.[1]?.replace('_', ''));
const { deadlineMs } = productionShutdown;
const exitTimeoutMs = Number(
  /exitTimeoutMs = ([\d_]+)/.exec(ops('stop-on-signal.ts'))?.[1]?.replace('_', ''),
);

/** Returns the maximum shutdown time in seconds for the given drain time. */
const longestStop = (drainMs: unknown): number => (Number(drainMs) + deadlineMs + exitTimeoutMs) / 1_000;

test('the environment variables, admin port and maximum shutdown time can be extracted from the source', () => {
  expect([...variables]).toEqual(
    expect.arrayContaining(['NODE_NAME', 'NODE_HOST', 'CLUSTER_SECRET', 'DRAIN_MS']),
  );
  expect([adminPort, longestStop(5_000)]).toEqual([9_464, 27]);
});

test('the container runs Node.js directly, so that it receives signals', () => {
  expect(command()).toEqual(['node', '--no-memory-reducer', 'dist/main.js']);
});

describe.each(['statefulset', 'deployment'])('kubernetes/%s.yaml', (name) => {
  const { workload, services, all } = manifest(name);
  const { template } = workload.spec;
  const [container] = template.spec.containers;
  const value = (variable: string): string | undefined =>
    container.env.find((one) => one.name === variable)?.value;

  test('the manifest sets only variables that the application reads or that other variables reference', () => {
    const made = container.env.map((variable) => variable.value ?? '').join();
    expect(
      container.env.filter((one) => !variables.has(one.name) && !made.includes(`$(${one.name})`)),
    ).toEqual([]);
  });

  test('the manifest declares the ports on which the application listens', () => {
    const ports = Object.fromEntries(container.ports.map((port) => [port.name, port.containerPort]));
    expect(ports).toEqual({ http: 3_000, cluster: 8_081, admin: adminPort });
    expect(settings).toMatch(new RegExp(`\`PORT\`.*${ports['http']}`));
    expect(program).toContain(`port: ${ports['cluster']} `);
  });

  test('the probes use existing health routes of the admin endpoint', () => {
    for (const [probe, path] of [
      [container.readinessProbe, '/health/ready'],
      [container.livenessProbe, '/health/live'],
    ] as const) {
      expect(probe.httpGet).toEqual({ path, port: 'admin' });
      expect(ops('admin.ts')).toContain(`'GET ${path}'`);
    }
    // Kubernetes stops routing to a pod after three failed probes.
    expect(Number(value('DRAIN_MS')) / 1_000).toBeGreaterThan(container.readinessProbe.periodSeconds * 2);
  });

  test('the termination grace period exceeds the maximum shutdown time', () => {
    expect(template.spec.terminationGracePeriodSeconds).toBeGreaterThan(longestStop(value('DRAIN_MS')));
  });

  test('the services select the pods', () => {
    for (const { spec } of services) expect(spec.selector).toEqual(template.metadata.labels);
  });

  test('the pods are spread over zones, and each is told its zone', () => {
    const label = 'topology.kubernetes.io/zone';
    expect(template.spec.topologySpreadConstraints).toMatchObject([{ topologyKey: label }]);
    const zone = container.env.find((one) => one.name === 'NODE_ZONE');
    expect(zone?.valueFrom?.fieldRef?.fieldPath).toBe(`metadata.labels['${label}']`);
  });

  test('a rollout that adds pods before it removes any spreads only the new ones', () => {
    const keys = template.spec.topologySpreadConstraints.map(({ matchLabelKeys }) => matchLabelKeys);
    expect(keys).toEqual([workload.kind === 'Deployment' ? ['pod-template-hash'] : undefined]);
  });

  test('the manifest allows only one node to be down at a time', () => {
    expect(all).toContainEqual(
      expect.objectContaining({
        kind: 'PodDisruptionBudget',
        spec: expect.objectContaining({ maxUnavailable: 1 }),
      }),
    );
    if (workload.kind === 'Deployment')
      expect(workload.spec.strategy?.rollingUpdate).toEqual({ maxSurge: 1, maxUnavailable: 0 });
    else expect(workload.spec.podManagementPolicy).toBe('Parallel');
  });
});

test("the StatefulSet's headless service publishes unready pods under the name in NODES_NAME", () => {
  const { workload, services } = manifest('statefulset');
  const nodes = services.find(({ spec }) => spec.clusterIP === 'None');
  expect(nodes?.spec.publishNotReadyAddresses).toBe(true);
  expect(workload.spec.template.spec.containers[0].env).toContainEqual({
    name: 'NODES_NAME',
    value: `${nodes?.metadata.name}.$(NAMESPACE).svc.cluster.local`,
  });
});

test('compose.yaml matches the application, and its proxy health-checks every node', () => {
  interface Node {
    readonly environment?: Readonly<Record<string, string>>;
    readonly stop_grace_period: string;
  }
  const { services } = yaml('compose.yaml') as { readonly services: Readonly<Record<string, Node>> };
  const nodes = Object.entries(services).filter(([, { environment }]) => environment !== undefined);
  expect(nodes).toHaveLength(3);
  for (const [name, { environment = {}, stop_grace_period: grace }] of nodes) {
    expect(Object.keys(environment).filter((key) => !variables.has(key))).toEqual([]);
    expect(environment).toMatchObject({ NODE_NAME: name, NODE_HOST: name });
    expect(environment['NODES']).toContain(`${name}:8081`);
    expect(Number.parseInt(grace, 10)).toBeGreaterThan(longestStop(environment['DRAIN_MS']));
    expect(read('haproxy.cfg')).toContain(`server ${name} ${name}:3000\n`);
  }
  expect(read('haproxy.cfg')).toContain(
    `httpchk GET /health/ready\n  default-server check port ${adminPort} `,
  );
});

test('shop.service matches the variables, command and shutdown time of the application', () => {
  const unit = read('shop.service');
  const set = [...(/^Environment=(.*)$/m.exec(unit)?.[1]?.matchAll(/(\w+)=(\S+)/g) ?? [])].map(
    ([, name = '', text = '']) => [name, text] as const,
  );
  const named = [...(/In \/etc\/shop.env: (.*)\.$/m.exec(unit)?.[1]?.matchAll(/\w+/g) ?? [])]
    .map(([name]) => name)
    .filter((name) => name !== 'and');
  expect([...set.map(([name]) => name), ...named].filter((name) => !variables.has(name))).toEqual([]);
  expect(unit).toContain(`ExecStart=/usr/bin/${command().join(' ')}\n`);
  const seconds = Number(/^TimeoutStopSec=(\d+)$/m.exec(unit)?.[1]);
  expect(seconds).toBeGreaterThan(longestStop(Object.fromEntries(set)['DRAIN_MS']));
});

test('shop.service keeps restarting a node whose start fails', () => {
  const [unit, service] = read('shop.service').split('[Service]');
  expect(unit).toMatch(/^StartLimitIntervalSec=0$/m);
  expect(service).toMatch(/^Restart=on-failure$/m);
});
