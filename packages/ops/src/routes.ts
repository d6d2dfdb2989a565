// The routes of the admin endpoint, each with the permission that it requires. The health checks and the
// console's HTML page are handled in `admin.ts`.

import type { AdminRight } from './access.ts';
import {
  changeClusterSettings,
  changeNodeSettings,
  handleBackup,
  handleLeave,
  handleResume,
  handleUpgrade,
} from './cluster-routes.ts';
import { consolePermissions, type ConsoleRequest, handleConsoleRequest } from './console-routes.ts';
import type { PrometheusMetrics } from './prometheus.ts';
import { type AdminResponse, textResponse } from './response.ts';
import type { SnapshotCache } from './snapshot-cache.ts';
import { handleExport, handleImport } from './transfer-routes.ts';

/** An authorized request, with everything that a route needs to handle it. */
interface RouteContext extends ConsoleRequest {
  readonly snapshots: SnapshotCache;
  readonly metrics: PrometheusMetrics | undefined;
  readonly query: URLSearchParams;
}

export interface Route {
  /** The required permission. Unless it is `see`, each request is audit-logged before and after `handle`. */
  readonly permission: AdminRight;
  /** If true, `handle` writes the audit lines itself. */
  readonly hasOwnAudit?: boolean | undefined;
  handle(call: RouteContext): AdminResponse | Promise<AdminResponse>;
}

/** The routes, keyed by method and path. HEAD requests use the GET routes. */
export const routes: Readonly<Record<string, Route>> = {
  'GET /cluster.json': { permission: 'see', handle: serveSnapshot },
  'GET /metrics': { permission: 'see', handle: serveMetrics },
  'POST /leave': { permission: 'change', handle: handleLeave },
  'POST /settings': { permission: 'change', handle: changeNodeSettings },
  'POST /cluster/settings': { permission: 'change', handle: changeClusterSettings },
  'POST /cluster/upgrade': { permission: 'change', handle: handleUpgrade },
  'POST /cluster/resume': { permission: 'change', handle: handleResume },
  'POST /backup': { permission: 'backup', handle: handleBackup },
  'POST /export': { permission: 'export', hasOwnAudit: true, handle: handleExport },
  'POST /import': { permission: 'import', hasOwnAudit: true, handle: handleImport },
  ...Object.fromEntries(
    Object.entries(consolePermissions).map(([name, permission]): [string, Route] => [
      `POST /console/${name}`,
      {
        permission,
        hasOwnAudit: true,
        handle: (call) => handleConsoleRequest(name as keyof typeof consolePermissions, call),
      },
    ]),
  ),
};

export const notFound: Route = {
  permission: 'see',
  handle: () =>
    textResponse(
      404,
      'Not found. The available routes are /, /health/live, /health/ready, /metrics and /cluster.json.\n',
    ),
};

async function serveSnapshot({ snapshots }: RouteContext): Promise<AdminResponse> {
  return { status: 200, type: 'application/json', body: await snapshots.json() };
}

function serveMetrics({ metrics }: RouteContext): AdminResponse {
  return metrics === undefined
    ? textResponse(404, "No metrics are configured. Pass the node's `metrics` object to admin().\n")
    : { status: 200, type: 'text/plain; version=0.0.4', body: metrics.text() };
}
