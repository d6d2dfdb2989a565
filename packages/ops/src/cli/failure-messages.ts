// Adds the error's message to each finding about a failing handler. A snapshot has only the error's name, because
// the message may contain user data. Reading it needs the `read` permission, and is audited.

import type { ShownError } from '@actor/cluster';
import type { Finding } from '../page/finding.ts';
import { actorName } from '../page/format.ts';
import type { ClusterReport } from '../page/report.ts';
import type { AdminClient } from './admin-client.ts';
import { CliError } from './shell.ts';

export async function withFailureMessages(
  report: ClusterReport,
  endpoint: AdminClient,
): Promise<ClusterReport> {
  const findings = [...report.findings];
  for (const [index, finding] of findings.entries()) {
    if (finding.failure === undefined || finding.advice === undefined) continue;
    try {
      const error = await findError(finding.failure, endpoint);
      if (error?.text === undefined) continue;
      const source = error.actor === finding.failure.actor ? '' : ` of ${actorName(error.actor)}`;
      findings[index] = {
        ...finding,
        advice: `${finding.advice} Message${source}: ${JSON.stringify(error.text)}`,
      };
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      findings[index] = {
        ...finding,
        advice: `${finding.advice} Its message is unavailable: ${error.message}`,
      };
      break;
    }
  }
  return { ...report, findings };
}

/** Returns the failure, or a similar one if the node has already replaced it with newer ones. */
async function findError(
  { protocol, message, actor, error }: NonNullable<Finding['failure']>,
  endpoint: AdminClient,
): Promise<ShownError | undefined> {
  const { errors } = await endpoint.askConsole('errors', { kind: /^entity:\/\/([^/]+)/.exec(actor)?.[1] });
  const similar = errors.filter(
    (one) => one.protocol === protocol && one.message === message && one.name === error,
  );
  return similar.find((one) => one.actor === actor) ?? similar[0];
}
