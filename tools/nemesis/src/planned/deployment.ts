// The machines and the database of a planned run. Each operation follows its steps in the manual.
import { randomUUID } from 'node:crypto';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { freePorts } from '../../../testing/free-port.mjs';
import { pollUntil } from '../clock.ts';
import { PostgresProcess, serverEnvironment } from '../cluster/postgres-process.ts';
import { Scratch } from '../cluster/scratch.ts';
import type { History } from '../history.ts';
import type { Options } from '../options.ts';
import { Authority } from './authority.ts';
import type { Balancer } from './balancer.ts';
import { type Build, callTimeoutMs } from './bank.ts';
import { Machine, type MachineContext, stepTimeoutMs } from './machine.ts';
import type { Meter } from './meter.ts';
import { generateProject } from './project.ts';

const postgresDefaults = ['fsync=on', 'shared_buffers=128MB', 'wal_writer_delay=200ms', 'max_wal_size=1GB'];

export class Deployment {
  readonly #options: Options;
  readonly #balancer: Balancer;
  readonly #scratch = new Scratch();
  readonly #closing = new AbortController();
  readonly #context: MachineContext;
  readonly #machines: Machine[] = [];
  #machineCount = 0;
  #database: PostgresProcess | undefined;
  /** It starts above 1, so that a run can begin with a rollback. */
  #appVersion = 100;
  #secrets: readonly string[] = [randomUUID()];
  /** Undefined while the nodes use the secret. */
  #authority: Authority | undefined;
  #build: Build = 'original';

  constructor(options: Options, balancer: Balancer, history: History, meter: Meter) {
    this.#options = options;
    this.#balancer = balancer;
    const projectDir = join(this.#scratch.nodesDir, 'bank');
    this.#context = { projectDir, history, meter, signal: this.#closing.signal };
  }

  get build(): Build {
    return this.#build;
  }

  get usesCertificates(): boolean {
    return this.#authority !== undefined;
  }

  get exportFile(): string {
    return join(this.#context.projectDir, 'bank.jsonl');
  }

  get #oldest(): Machine {
    if (this.#machines[0] === undefined) throw new Error('All nodes have been removed.');
    return this.#machines[0];
  }

  async prepare(): Promise<void> {
    const { projectDir, history } = this.#context;
    await generateProject(projectDir, this.#options.hasDatabase);
    while (this.#machines.length < 3) await this.#addMachine();
    if (!this.#options.hasDatabase) return;
    const environment = serverEnvironment(this.#scratch.databaseDir, history.fileOf('postgres.log'));
    this.#database = new PostgresProcess(environment, 1);
    await this.#database.create();
    await this.#database.start(postgresDefaults);
  }

  async startAll(): Promise<void> {
    await Promise.all(this.#machines.map((machine) => this.#start(machine)));
  }

  /** Waits until every node owns shards and none have moved for two seconds. */
  async settle(): Promise<void> {
    let last = '';
    const isSettled = (): boolean => {
      const [shards, before] = [this.#machines.map((machine) => machine.shards), last];
      last = shards.join(', ');
      return last === before && !shards.includes(0);
    };
    if (!(await pollUntil(isSettled, stepTimeoutMs, 2_000)))
      throw new Error(`the shards did not settle: ${last}`);
  }

  async deploy(build: Build): Promise<void> {
    this.#build = build;
    this.#appVersion += 1;
    await this.#restartInTurn();
  }

  /** Lowers the version, as `kubectl rollout undo` does. */
  async rollBack(): Promise<void> {
    this.#build = 'original';
    this.#appVersion -= 1;
    await this.#restartInTurn();
  }

  async rotateSecret(): Promise<void> {
    const next = randomUUID();
    for (const secrets of [[...this.#secrets, next], [next, ...this.#secrets], [next]]) {
      this.#secrets = secrets;
      await this.deploy(this.#build);
    }
  }

  /** Replaces the CA and all certificates on running nodes. A restart then shows that the others accept the new ones. */
  async rotateCertificates(): Promise<void> {
    const [old, next] = [this.#authority, await Authority.create(this.#context.projectDir)];
    if (old === undefined) throw new Error('The nodes use no certificates.');
    const steps = [
      (machine: Machine) => this.#trust(machine, old, next),
      (machine: Machine) => next.issue(machine.name),
      (machine: Machine) => this.#trust(machine, next),
    ];
    for (const step of steps)
      for (const machine of this.#machines) await machine.changeCertificates(() => step(machine));
    this.#authority = next;
    await this.#restartInTurn([this.#oldest]);
  }

  /** Changes from the secret to certificates, or back. All nodes must use the same method, so they stop together. */
  async switchAuthentication(): Promise<void> {
    await Promise.all(this.#machines.map((machine) => machine.stop()));
    this.#authority = this.usesCertificates ? undefined : await Authority.create(this.#context.projectDir);
    await this.startAll();
  }

  async addNode(): Promise<void> {
    const machine = await this.#addMachine();
    await this.#start(machine);
  }

  /** Removes the oldest node, because Raft must then replace a voter. */
  async removeNode(): Promise<void> {
    const machine = this.#oldest;
    if (this.#database === undefined) await machine.run('leave', machine.name);
    await this.#stopAndWipe(machine);
    this.#machines.shift();
  }

  async replaceDisk(): Promise<void> {
    await this.#stopAndWipe(this.#oldest);
    await this.#start(this.#oldest);
  }

  async backUp(): Promise<void> {
    if (this.#database)
      return this.#database.runClient('pg_dump', 'postgres', ['--format=custom', '--file=bank.dump']);
    await this.#oldest.run('backup', 'bank.backup');
    await this.#oldest.run('restore', '--verify', 'bank.backup');
  }

  async export(): Promise<void> {
    await rm(this.exportFile, { force: true });
    await this.#oldest.run('export', this.exportFile);
  }

  /** Freezes a node for longer than a call's timeout and a lease on Raft. */
  sabotage(): Promise<void> {
    return this.#oldest.pause(callTimeoutMs + 2_000);
  }

  /** Replaces the cluster with one paused node that has the data of the backup. */
  async restore(): Promise<void> {
    await Promise.all(this.#machines.splice(0).map((machine) => machine.stop('SIGKILL')));
    const machine = await this.#addMachine();
    // A backup from before the index would otherwise be indexed again.
    this.#build = 'migrated';
    if (this.#database) {
      await this.#database.query(`create database restored template template0 encoding 'UTF8'`);
      await this.#database.runClient('pg_restore', 'restored', ['--exit-on-error', 'bank.dump']);
      await this.#database.query('select actor.restored()', 'restored');
    } else await machine.run('restore', 'bank.backup');
    await this.#start(machine, this.#sharedEnv('restored'));
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#database?.stop('SIGQUIT');
    await this.#scratch.remove();
  }

  async #start(machine: Machine, env = this.#sharedEnv()): Promise<void> {
    const [CLUSTER_SECRET, CLUSTER_SECRET_SECONDARY] = this.#secrets;
    if (this.#authority === undefined)
      return machine.start({ ...env, CLUSTER_SECRET, CLUSTER_SECRET_SECONDARY });
    const { name } = machine;
    await this.#authority.issue(name);
    await this.#trust(machine, this.#authority);
    await machine.start({
      ...env,
      CLUSTER_CERT_FILE: `${name}.pem`,
      CLUSTER_KEY_FILE: `${name}.key`,
      CLUSTER_CA_FILE: `${name}.ca`,
    });
  }

  async #trust({ name }: Machine, ...authorities: Authority[]): Promise<void> {
    const certificates = await Promise.all(authorities.map((authority) => authority.readCertificate()));
    await writeFile(join(this.#context.projectDir, `${name}.ca`), certificates);
  }

  async #restartInTurn(machines = this.#machines): Promise<void> {
    for (const machine of machines) {
      await machine.stop();
      await this.#start(machine);
    }
  }

  async #stopAndWipe(machine: Machine): Promise<void> {
    await machine.stop();
    await rm(machine.env.DATA_DIR, { recursive: true, force: true });
  }

  async #addMachine(): Promise<Machine> {
    const machine = new Machine(`node-${++this.#machineCount}`, await freePorts(3), this.#context);
    this.#machines.push(machine);
    void this.#balancer.watch(machine, this.#closing.signal);
    return machine;
  }

  #sharedEnv(databaseName = 'postgres'): NodeJS.ProcessEnv {
    return {
      NODE_OPTIONS: process.env['NODE_OPTIONS'],
      APP_VERSION: `${this.#appVersion}`,
      BUILD: this.#build,
      NODES: this.#machines.map(({ env }) => `${env.NODE_HOST}:${env.NODE_PORT}`).join(','),
      STATES_ON_DISK: `${this.#options.isOnDisk}`,
      DATABASE_URL: this.#database?.urlOf(databaseName),
    };
  }
}
