// The admin endpoint, which serves the health checks, the metrics, the console and `ops.js`.

import { createHash, timingSafeEqual } from 'node:crypto';
import { admin, type AdminUser } from '@actor/ops';
import { metrics } from './node.ts';
import { settings } from './settings.ts';

// The subject is the user's name in the audit log.
const operator: AdminUser = {
  subject: 'operator',
  may: ['change', 'read', 'call', 'backup', 'export', 'import'],
};

function matches(token: string | undefined, secret: string): boolean {
  if (!token) return false;
  // Hashes have the same length, so the time of the comparison reveals nothing about the secret.
  const hash = (text: string) => createHash('sha256').update(text).digest();
  return timingSafeEqual(hash(token), hash(secret));
}

export const adminEndpoint = admin({
  host: settings.httpHost,
  port: settings.adminPort,
  metrics,
  metricsToken: settings.metricsToken,
  authenticate: ({ token }) => (matches(token, settings.adminToken) ? operator : undefined),
});
