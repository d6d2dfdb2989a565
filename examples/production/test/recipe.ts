// Parses the deployment files for the tests that check and run them.

import { readFileSync } from 'node:fs';
import { parse, parseAllDocuments } from 'yaml';

export interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
  readonly periodSeconds: number;
}

interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: { readonly fieldRef?: { readonly fieldPath: string } };
}

export interface Container {
  readonly env: readonly Variable[];
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly readinessProbe: Probe;
  readonly livenessProbe: Probe;
  readonly volumeMounts?: readonly { readonly mountPath: string }[];
}

export interface Workload {
  readonly kind: 'StatefulSet' | 'Deployment';
  readonly spec: {
    readonly replicas: number;
    readonly podManagementPolicy?: string;
    readonly strategy?: {
      readonly rollingUpdate: { readonly maxSurge: number; readonly maxUnavailable: number };
    };
    readonly template: {
      readonly metadata: { readonly labels: Readonly<Record<string, string>> };
      readonly spec: {
        readonly terminationGracePeriodSeconds: number;
        readonly topologySpreadConstraints: readonly {
          readonly topologyKey: string;
          readonly matchLabelKeys?: readonly string[];
        }[];
        readonly containers: readonly [Container];
      };
    };
  };
}

export interface Service {
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly clusterIP?: string;
    readonly publishNotReadyAddresses?: boolean;
    readonly selector: Readonly<Record<string, string>>;
    readonly ports: readonly { readonly port: number; readonly targetPort?: string }[];
  };
}

export const read = (name: string): string => readFileSync(new URL(`../${name}`, import.meta.url), 'utf8');

export const yaml = (name: string): unknown => parse(read(name), { merge: true });

export function manifest(name: string): {
  readonly workload: Workload;
  readonly services: readonly Service[];
  readonly all: readonly object[];
} {
  const all = parseAllDocuments(read(`kubernetes/${name}.yaml`)).map(
    (document) => document.toJS() as { readonly kind: string },
  );
  const of = (...kinds: readonly string[]): readonly unknown[] =>
    all.filter(({ kind }) => kinds.includes(kind));
  return {
    workload: of('StatefulSet', 'Deployment')[0] as Workload,
    services: of('Service') as readonly Service[],
    all,
  };
}

/** Returns the command that starts the application, from the Dockerfile's CMD. */
export const command = (): readonly string[] =>
  JSON.parse(/^CMD (.*)$/m.exec(read('Dockerfile'))?.[1] ?? '[]') as readonly string[];

/** Returns the environment variables that the Dockerfile sets. */
export const imageEnvironment = (): Readonly<Record<string, string>> =>
  Object.fromEntries(
    [...read('Dockerfile').matchAll(/^ENV (\w+)=(.*)$/gm)].map(([, name = '', value = '']) => [name, value]),
  );
