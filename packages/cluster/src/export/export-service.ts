// Serves the export requests that have reached the node which reads the data.

import { readExportPage, requireSameFingerprint } from './export-page.ts';
import type { MemberReports } from './member-reports.ts';
import type { ExportPage, ExportRequest, TransferScope } from './requests.ts';

export interface ExportServiceOptions {
  readonly config: { readonly maintenance: boolean };
  readonly collectReports: () => Promise<MemberReports>;
  readonly createScope: (reports: MemberReports, ownedType: string | undefined) => TransferScope;
}

export class ExportService {
  readonly #options: ExportServiceOptions;

  constructor(options: ExportServiceOptions) {
    this.#options = options;
  }

  async readPage(request: ExportRequest): Promise<ExportPage> {
    const { config, collectReports, createScope } = this.#options;
    const { type, id, cursor } = request;
    const reports = await collectReports();
    if (config.maintenance && id === undefined && cursor === undefined)
      reports.requireMaintenance(
        'A consistent export',
        'To export a running cluster, connect to one of those nodes.',
      );
    const page = await readExportPage(createScope(reports, id === undefined ? undefined : type), request);
    // Every other page is verified by the request for the next one.
    if (page.isConsistent && page.cursor === undefined)
      requireSameFingerprint(reports.fingerprint, (await collectReports()).fingerprint);
    return page;
  }
}
