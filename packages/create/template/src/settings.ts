// The settings, from environment variables and `.env`. A missing or invalid setting stops the app.

import { networkInterfaces } from 'node:os';
import { z } from 'zod';
import { exitWithError } from './env.ts';

function read<T>(name: string, schema: z.ZodType<T>, expected: string): T {
  const value = process.env[name]?.trim() || undefined;
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  return exitWithError(`${name} is ${value ? 'invalid' : 'not set'}. Set it to ${expected}.`);
}

const port = z.coerce.number().int().min(1).max(65_535);
export const readPort = (name: string, usual: number) => read(name, port.default(usual), 'a port number');
const readSecret = (name: string) => read(name, z.string().min(32), 'at least 32 random characters');
const host = z.union([z.hostname(), z.ipv6()]);
const addresses = z.string().regex(/^\S+:\d+(\s*,\s*\S+:\d+)*$/); // #if !postgres

export const isDevelopment = process.env.NODE_ENV === 'development'; // `__npm__ run dev` sets it

export const settings = {
  // During a rolling deploy, entities move to the nodes with the highest version.
  appVersion: read('APP_VERSION', z.string().max(100).default('1'), 'a version such as 2 or 1.4.0'),
  // This is not named HOST, because some shells and conda export HOST for their own use.
  httpHost: read('HTTP_HOST', host.default('127.0.0.1'), 'an address to listen on, such as 0.0.0.0'),
  httpPort: readPort('PORT', 3000),
  adminPort: readPort('ADMIN_PORT', 9464),
  adminToken: readSecret('ADMIN_TOKEN'),
  metricsToken: process.env.METRICS_TOKEN ? readSecret('METRICS_TOKEN') : undefined,
  drainMs: read('DRAIN_MS', z.coerce.number().int().min(0).optional(), 'a number of milliseconds'),
  // #if postgres
  databaseUrl: read('DATABASE_URL', z.string().regex(/^postgres(ql)?:\/\//), 'a postgres:// URL'),
  // #else
  dataDir: process.env.DATA_DIR || 'data',
  // Two standalone processes would each have their own carts, so production never defaults to standalone.
  isStandalone: read('STANDALONE', z.stringbool().default(isDevelopment), 'true or false'),
  // Choose this before the cluster's first start. Changing it later needs an export and an import.
  hasStatesOnDisk: read('STATES_ON_DISK', z.stringbool().default(true), 'true or false'),
  // #end
};

/** Reads the settings that a node needs to join the cluster. */
export function readClusterSettings() {
  const ownAddress = Object.values(networkInterfaces())
    .flat()
    .find((entry) => entry?.family === 'IPv4' && !entry.internal)?.address;
  const defaultHost = isDevelopment ? '127.0.0.1' : ownAddress;
  return {
    // #if !postgres
    name: read('NODE_NAME', z.string(), 'a unique name, or set STANDALONE=true to run only one process'),
    nodes: read('NODES', addresses, 'a list such as one:8081,two:8081').split(/\s*,\s*/),
    // #end
    host: read('NODE_HOST', defaultHost ? host.default(defaultHost) : host, 'the address of this machine'),
    port: readPort('NODE_PORT', 8081),
    secret: readSecret('CLUSTER_SECRET'),
  };
}
