// Tells the leader each measurement of this node, and a new leader the last one at once. What is lost is not sent again: the next one follows.

import type { NodeId } from '@actor/core';
import type { Channel, Features } from '@actor/core/plugin';
import { encodeReport, type LoadReport } from '../load/load-report.ts';
import type { NodeLoad } from '../load/node-load.ts';

export interface LoadReporterOptions {
  readonly nodeId: NodeId;
  readonly load: NodeLoad;
  readonly channel: Pick<Channel, 'send' | 'frameMaxBytes'>;
  readonly features: Features | undefined;
  readonly leader: () => NodeId | undefined;
  /** The entry of this node in the table. */
  readonly host: () => number | undefined;
  /** This node is the leader itself. */
  readonly tellSelf: (report: LoadReport) => void;
}

/** Nodes that take reports when they lead. */
export const loadReports = 'load-reports';

export class LoadReporter {
  readonly #options: LoadReporterOptions;
  /** What was sent last, and to whom. */
  #told = '';

  constructor(options: LoadReporterOptions) {
    this.#options = options;
    options.load.onLook = () => this.tell();
  }

  /** @param isAnew - the leader may have forgotten what it was told */
  tell(isAnew = false): void {
    const { nodeId, load, channel, features, tellSelf } = this.#options;
    const [leader, host] = [this.#options.leader(), this.#options.host()];
    if (isAnew) this.#told = '';
    if (leader === undefined || host === undefined) return;
    const news = `${host} ${load.measurements} ${leader}`;
    if (news === this.#told) return;
    const report = { ...load.last, host };
    if (leader === nodeId) {
      this.#told = news;
      tellSelf(report);
    } else if (features?.isKnownBy(leader, loadReports) === true) {
      if (channel.send(leader, encodeReport(report, channel.frameMaxBytes))) this.#told = news;
    }
  }
}
