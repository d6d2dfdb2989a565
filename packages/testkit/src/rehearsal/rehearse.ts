// Starts `testCluster` from an export, as an operator would restore it: the node imports in maintenance mode, and then
// starts paused. So each entity is checked as it was exported, before a message, a reminder or its expiry can change it.

import type { ClusterManager } from '@actor/cluster';
import { ActorError, type Collection } from '@actor/core';
import { ExportFileError } from '@actor/core/internal';
import { isError, optionRules as rules, OptionTable } from '@actor/core/plugin';
import { configByHost } from '../application-node.ts';
import { type TestCluster, testCluster, type TestClusterOptions } from '../test-cluster.ts';
import { readSample } from './export-sample.ts';
import { Findings, formatReport, type RehearsalReport } from './findings.ts';
import { checkEntities, checkQueues, findStuckRuns, importSample, type Rehearsal } from './phases.ts';

/** The options of {@link rehearse}. */
export interface RehearsalOptions<H> {
  /**
   * The new code with its fakes, as for {@link testCluster}. It must use the given store, which has the default size
   * limits, or for larger data a new `fakePostgres()`.
   */
  readonly host: TestClusterOptions<H>['host'];
  /** The node's options, as for {@link testCluster}. Its `metadata` must match the `where` of every type. */
  readonly config?: TestClusterOptions<H>['config'] | undefined;
  /** The path of a file from the `export` command. It is only read. */
  readonly file: string;
  /**
   * How far to skip ahead from the time of the export, in milliseconds. The clock jumps in steps that double, and a
   * recurring reminder fires about once for each. About five more hours follow, in which retries use up their attempts.
   * @defaultValue 2_592_000_000
   */
  readonly skipMs?: number | undefined;
  /**
   * The size above which the entities of each type and version are sampled, in bytes of JSON. An entity counts as at
   * least 1,000 bytes. A sample also has all waiting messages and their receivers.
   * @defaultValue 150_000_000
   */
  readonly sampleMaxBytes?: number | undefined;
  /**
   * The collections whose items to migrate. An entity's definition doesn't name them.
   * @defaultValue []
   */
  readonly collections?: readonly Collection<unknown>[] | undefined;
  /**
   * The fields of an initial state that a stored state may lack, such as `mail.text` for the entity type `mail`. Any other
   * missing field counts as a forgotten migration.
   * @defaultValue []
   */
  readonly optionalFields?: readonly string[] | undefined;
  /** Called often, with a line such as `Importing records: 200 of 9,000`. */
  readonly onProgress?: ((text: string) => void) | undefined;
}

const rehearsalOptions: OptionTable<RehearsalOptions<unknown>, 'config' | 'onProgress'> = new OptionTable({
  host: { rule: rules.callable, required: true },
  config: { rule: rules.object },
  file: { rule: rules.text(), required: true },
  skipMs: { rule: rules.whole(0), default: 2_592_000_000 },
  sampleMaxBytes: { rule: rules.whole(1), default: 150_000_000 },
  collections: {
    rule: rules.listOf(rules.that((value) => 'name' in Object(value), 'a collection')),
    default: [],
  },
  optionalFields: { rule: rules.listOf(rules.text()), default: [] },
  onProgress: { rule: rules.callable },
});

const firstSkipMs = 5_000;
/** A failing message or reminder is retried nine times, after less than half an hour each. */
const retrySkips = { count: 10, ms: 1_800_000 };
const settleMs = 60_000;
export const listedIdsMax = 20;

/**
 * Tries new code on the data of an export, in a {@link testCluster} of one node whose clock starts at the export's time.
 * It loads every entity, replays every open run, delivers the waiting messages, runs `body`, and skips ahead.
 * **Handlers and steps really run**, so pass fakes, and keep real credentials out of the process.
 * @throws {@link ActorError} ACTOR_ASSERTION if it finds a problem, with the {@link RehearsalReport} as `details.report`;
 * ACTOR_CONFIG_INVALID for an invalid option or file.
 *
 * @example
 * const { notTried } = await rehearse({ host: app, file: 'shop.jsonl' });
 */
export async function rehearse<H>(
  options: RehearsalOptions<H>,
  body?: (test: Omit<TestCluster<H>, 'deploy'>) => unknown,
): Promise<RehearsalReport> {
  const settings = rehearsalOptions.read(options);
  const { file, sampleMaxBytes, onProgress } = settings;
  const findings = new Findings();
  try {
    onProgress?.(`Reading ${file}`);
    const sample = await readSample(file, sampleMaxBytes, findings);
    await run({ ...settings, ...sample, findings }, options.host, body);
  } catch (error) {
    const cause = isError(error) && error.cause instanceof ExportFileError ? error.cause : error;
    if (!(cause instanceof ExportFileError || (isError(cause) && 'syscall' in cause))) throw error;
    throw new ActorError('ACTOR_CONFIG_INVALID', `Can't rehearse with ${file}. ${cause.message}`, { cause });
  }
  const report = findings.report();
  if (report.causes.length === 0) return report;
  throw new ActorError('ACTOR_ASSERTION', formatReport(report, listedIdsMax), { details: { report } });
}

async function run<H>(
  rehearsal: Rehearsal,
  hostApp: TestClusterOptions<H>['host'],
  body: ((test: TestCluster<H>) => unknown) | undefined,
): Promise<void> {
  const { createdMs, entities, findings, onProgress, config, skipMs } = rehearsal;
  // The start of an entity can take simulated time.
  const timeoutMs = 900_000 + 1_000 * entities.length;
  const { logger } = findings;
  let node!: ClusterManager;
  const host: typeof hostApp = (cluster, store) => hostApp((node = cluster), store);
  configByHost.set(host, { maintenance: true });
  // The findings replace the checks of `testCluster`.
  await testCluster({ host, config, timeoutMs, nodes: 1, expectedErrors: [/^/] }, async (test) => {
    await test.skip(Math.max(0, createdMs - test.now()));
    // This throws if the application has a real store, to which the import must not write.
    test.storedBytes();
    await importSample(node, rehearsal);
    configByHost.set(host, { logger, startPaused: true });
    await test.deploy(host);
    await checkEntities(node, rehearsal);
    configByHost.set(host, { logger });
    onProgress?.('Delivering messages');
    await node.resume();
    await test.sleep(settleMs);
    await body?.(test);
    const endMs = createdMs + skipMs;
    for (let stepMs = firstSkipMs; test.now() < endMs; stepMs *= 2) {
      onProgress?.(
        `Skipping ahead: ${Math.floor((test.now() - createdMs) / 3_600_000)} of ${Math.ceil(skipMs / 3_600_000)} hours`,
      );
      await test.skip(Math.min(stepMs, endMs - test.now()));
    }
    for (let count = 0; count < retrySkips.count; count++) await test.skip(retrySkips.ms);
    const lastSkipMs = test.now();
    await test.sleep(settleMs);
    await checkQueues(node, lastSkipMs, findings);
    await findStuckRuns(node, rehearsal);
  });
}
