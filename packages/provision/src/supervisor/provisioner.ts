// Reconciles one cluster with its spec: plans the steps, executes them and records them. Runs in
// the supervisor process, see run-supervisor.ts. If the supervisor is killed, the next supervisor
// resumes by replanning.

import { mkdir, rm } from 'node:fs/promises'
import { assert } from '@klamm/base'
import { type Clock, ConfigError, type Logger, TaskScope } from '@klamm/base/env'
import { type Admin, KafkaError } from '@klamm/client'
import type { Cluster } from '@klamm/cluster/internal/cluster'
import { ProcessLauncher } from '@klamm/cluster/internal/launch/launch-process'
import type { ClusterSpec } from '@klamm/cluster/internal/spec'
import { startWith } from '@klamm/cluster/internal/start-cluster'
import { BrokerProcesses } from '../handover/broker-processes.ts'
import {
  type Handover,
  type SupervisorProgram,
  startSuccessor,
} from '../handover/next-supervisor.ts'
import { UpgradeLauncher } from '../handover/upgrade-launcher.ts'
import { fingerprintOf, matchesFingerprint } from '../passwords.ts'
import { executeStep, type StepContext, waitUntilAllInSync } from '../plan/apply-plan.ts'
import { observeCluster } from '../plan/observed-state.ts'
import {
  type DesiredCluster,
  newCluster,
  planSteps,
  type Step,
  textOfAcl,
  textOfStep,
} from '../plan/plan-steps.ts'
import { desiredCluster, startSpec } from '../plan/settings.ts'
import { checkChange, checkProvision, checkStored, withoutSecrets } from '../spec.ts'
import type { CheckedProvision, ProvisionSpec } from '../spec-schema.ts'
import { type ClusterState, stateOf } from '../state.ts'
import { dataDirectoryIn, type Operation, StateFile } from '../state-file.ts'
import { unsupportedConfigWarnings } from '../stored-configs.ts'
import { Healing } from './healing.ts'
import { runTopicRequest, type TopicRequest, type TopicResult } from './topic-requests.ts'
import { Volumes } from './volumes.ts'

/** The status of a cluster, as reported to the operator. */
export interface ProvisionStatus {
  /** The supervisor's process id; undefined if none is running. */
  readonly pid: number | undefined
  /** The supervisor's Klamm version, see version.ts. */
  readonly version: string | undefined
  readonly state: ClusterState
  readonly clusterId: string | undefined
  readonly brokers: Cluster['brokers']
  /** The URLs of the running brokers' schema registries. Undefined if there are none. */
  readonly schemaRegistryUrls?: readonly string[] | undefined
  /** The history of provisioning operations, oldest first. */
  readonly operations: readonly Operation[]
  /** The last applied spec, without passwords. */
  readonly spec: StateFile['facts']['spec']
  /** The size of each volume after the last auto-expansion, if there was one. */
  readonly expandedBytes?: number | undefined
}

/**
 * `apply` plans and executes steps in rounds until no steps remain. Needing more rounds than this
 * indicates a bug.
 */
const maxRounds = 5

/** Interval between checks for crashed brokers and full volumes, in ms. */
const watchIntervalMs = 1_000

export interface ProvisionerContext {
  /** The cluster's own directory, locked by this process. */
  readonly directory: string
  /** The Klamm version of this process and of the brokers that it starts. */
  readonly version: string
  readonly clock: Clock
  readonly log: Logger
}

export class Provisioner implements AsyncDisposable {
  readonly #directory: string
  readonly #version: string
  readonly #stateFile: StateFile
  readonly #clock: Clock
  readonly #log: Logger
  readonly #tasks: TaskScope
  #cluster: Cluster | undefined
  #processes: BrokerProcesses | undefined
  /**
   * Set after this supervisor has taken over from a supervisor of another version. The old
   * supervisor may still be running some of the brokers.
   */
  #upgradeLauncher: UpgradeLauncher | undefined
  #admin: Admin | undefined
  /** By broker id: the static configs that each broker was started with, and each broker's zone. */
  readonly #revisions = new Map<number, Readonly<Record<string, string>>>()
  readonly #zones = new Map<number, string>()
  /**
   * Settles when the last queued operation has finished, and never rejects. Each new operation
   * waits for this promise, so operations run one at a time.
   */
  #operationQueue: Promise<unknown> = Promise.resolve()
  #isBusy = false
  #hasHandedOver = false

  private constructor(
    { directory, version, clock, log }: ProvisionerContext,
    stateFile: StateFile,
  ) {
    this.#directory = directory
    this.#version = version
    this.#stateFile = stateFile
    this.#clock = clock
    this.#log = log
    this.#tasks = new TaskScope((task, error) => log.error(task, { error }))
  }

  /**
   * Pass `handover` to take over the running brokers from a supervisor of another Klamm version.
   */
  static async open(context: ProvisionerContext, handover?: Handover): Promise<Provisioner> {
    const { directory, clock, version } = context
    await mkdir(directory, { recursive: true, mode: 0o700 })
    const stateFile = await StateFile.open(directory, clock, version)
    // Finish an interrupted deletion.
    if (stateFile.operations.at(-1)?.kind === 'delete') await removeData(directory)
    const provisioner = new Provisioner(context, stateFile)
    if (handover !== undefined) await provisioner.#takeOverBrokers(handover)
    return provisioner
  }

  status(): ProvisionStatus {
    const { operations, facts } = this.#stateFile
    const registryUrls = this.#cluster?.schemaRegistryUrls ?? []
    return {
      pid: process.pid,
      version: this.#version,
      state: stateOf(operations, this.#cluster !== undefined),
      clusterId: this.#cluster?.clusterId,
      brokers: this.#cluster?.brokers ?? [],
      schemaRegistryUrls: registryUrls.length === 0 ? undefined : registryUrls,
      operations,
      spec: facts.spec,
      expandedBytes: facts.grownBytes,
    }
  }

  /**
   * Describes the steps that `apply` would run with the Klamm version `version`. Throws ConfigError
   * if the spec is rejected.
   */
  async plan(spec: ProvisionSpec, version: string): Promise<readonly string[]> {
    const checked = checkProvision(spec, this.#stateFile.facts.spec)
    checkChange(this.#stateFile.facts.spec, checked)
    const wanted = desiredCluster(checked, this.#fingerprints(checked), version)
    return (await this.#plan(wanted)).map(textOfStep)
  }

  /**
   * Changes the cluster to match `spec`. Resolves with the completed operation, or with undefined
   * if no steps were needed. Rejects on failure.
   */
  apply(spec: ProvisionSpec): Promise<Operation | undefined> {
    const checked = checkProvision(spec, this.#stateFile.facts.spec)
    for (const warning of unsupportedConfigWarnings(spec)) this.#log.warn(warning)
    return this.#enqueue(() => this.#apply(checked, withoutSecrets(spec)))
  }

  /**
   * Isolates the brokers of a zone for `durationMs`, to test how clients handle a zone outage.
   * Resolves when the brokers are in sync again.
   */
  cutZone(zone: string, durationMs: number): Promise<Operation> {
    return this.#enqueue(async () => {
      const { cluster, admin } = this.#running()
      const ids = cluster.brokers.filter(broker => broker.zone === zone).map(each => each.brokerId)
      if (ids.length === 0) throw new ConfigError(`no broker is running in zone ${zone}`)
      return this.#stateFile.runOperation('cut', [
        [
          `${zone} is cut off for ${durationMs / 1_000} s`,
          async () => {
            await using cuts = new AsyncDisposableStack()
            for (const id of ids) cuts.use(await cluster.faults.isolate(id))
            await this.#clock.sleep(durationMs)
          },
        ],
        [
          'every partition has all its copies',
          () => waitUntilAllInSync({ admin, clock: this.#clock }),
        ],
      ])
    })
  }

  /**
   * Waits until all replicas are in sync, then restarts a broker. Resolves when all replicas are in
   * sync again.
   */
  restartBroker(brokerId: number): Promise<Operation> {
    return this.#enqueue(async () => {
      const { cluster, admin } = this.#running()
      const inSync = () => waitUntilAllInSync({ admin, clock: this.#clock })
      const restart = async (): Promise<void> => {
        await inSync()
        await cluster.restart(brokerId)
        await inSync()
      }
      return this.#stateFile.runOperation('update', [
        // A step is a pair: a description for the state file, and the function to run.
        [`broker ${brokerId} restarts on request`, restart],
      ])
    })
  }

  /**
   * Runs an admin request about topics immediately, without waiting for a provisioning operation
   * that is in progress.
   */
  topicRequest(request: TopicRequest): Promise<TopicResult> {
    return runTopicRequest(this.#running().admin, request)
  }

  /**
   * Hands the running brokers over to a supervisor of another Klamm version. If the new supervisor
   * cannot start, throws ConfigError, and this supervisor stays in charge.
   *
   * The brokers remain children of this process, so the new supervisor controls them through this
   * process. The caller must call `serve` on the returned `BrokerProcesses` to handle those
   * requests.
   */
  handOver(program: SupervisorProgram): Promise<BrokerProcesses | undefined> {
    return this.#enqueue(async () => {
      const successor = await startSuccessor(program, this.#directory)
      const processes = this.#processes
      const brokers = (this.#cluster?.brokers ?? []).map(({ brokerId, listeners }) => ({
        brokerId,
        ports: listeners.map(({ port }) => port),
        revision: this.#revisions.get(brokerId) ?? {},
      }))
      this.#hasHandedOver = true
      processes?.transferTo(successor)
      await this.#close()
      const socketDirectory = processes?.socketDirectory ?? ''
      successor.send({ kind: 'heritage', heritage: { socketDirectory, brokers } })
      return processes
    })
  }

  /** Shuts the brokers down gracefully; `apply` starts them again. */
  stop(): Promise<void> {
    return this.#enqueue(() => this.#closeCluster())
  }

  /** Deletes the cluster and all its data. */
  destroy(): Promise<void> {
    return this.#enqueue(async () => {
      await this.#stateFile.begin('delete', ['the cluster is deleted with everything in it'])
      await this.#close()
      // Delete the state file last, because it records that a deletion is in progress.
      await removeData(this.#directory)
      await rm(this.#directory, { recursive: true, force: true })
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#operationQueue
    await this.#close()
  }

  #running(): { readonly cluster: Cluster; readonly admin: Admin } {
    const [cluster, admin] = [this.#cluster, this.#admin]
    if (cluster !== undefined && admin !== undefined) return { cluster, admin }
    throw new ConfigError('the cluster is not running; run apply first')
  }

  async #close(): Promise<void> {
    await this.#tasks[Symbol.asyncDispose]()
    await this.#closeCluster()
  }

  async #closeCluster(): Promise<void> {
    const [cluster, admin] = [this.#cluster, this.#admin]
    this.#cluster = undefined
    this.#admin = undefined
    await admin?.close()
    await cluster?.close()
  }

  #enqueue<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#operationQueue.then(async () => {
      if (this.#hasHandedOver)
        throw new ConfigError('a supervisor of another version has taken over; try again')
      this.#isBusy = true
      try {
        return await work()
      } finally {
        this.#isBusy = false
      }
    })
    this.#operationQueue = done.catch(() => undefined)
    return done
  }

  async #apply(
    spec: CheckedProvision,
    storedSpec: ReturnType<typeof withoutSecrets>,
  ): Promise<Operation | undefined> {
    const wanted = desiredCluster(spec, this.#fingerprints(spec), this.#version)
    checkChange(this.#stateFile.facts.spec, spec)
    let steps = await this.#plan(wanted)
    if (steps.length === 0) {
      // Store the spec even though the provisioning plan has no steps: a change to
      // `storage.autoExpand` takes effect just by being stored.
      await this.#stateFile.updateFields({ spec: storedSpec })
      return undefined
    }
    const { facts } = this.#stateFile
    const known = new Map([...facts.acls, ...wanted.acls].map(acl => [textOfAcl(acl), acl]))
    await this.#stateFile.updateFields({
      begunWith: facts.begunWith ?? spec.brokersPerZone,
      spec: storedSpec,
      // Record the old and the new ACLs in the state file until the operation completes, because
      // the cluster may have any of them in the meantime.
      acls: [...known.values()],
    })
    const kind = steps[0]?.kind === 'create' ? 'create' : 'update'
    const operation = await this.#stateFile.begin(kind, steps.map(textOfStep))
    try {
      for (let round = 1; steps.length > 0; round++) {
        assert(
          round <= maxRounds,
          `the cluster still differs from its spec after ${maxRounds} planning rounds`,
        )
        if (round > 1) await this.#stateFile.extend(operation, steps.map(textOfStep))
        for (const step of steps) {
          await this.#stateFile.step(operation, () => this.#executeStep(step, spec, wanted))
        }
        steps = await this.#plan(wanted)
      }
      this.#upgradeLauncher?.release()
      await this.#stateFile.updateFields({ acls: wanted.acls })
      await this.#stateFile.end(operation)
      return operation
    } catch (error) {
      await this.#stateFile.end(operation, error)
      throw error
    }
  }

  async #plan(wanted: DesiredCluster): Promise<readonly Step[]> {
    const admin = this.#admin
    if (admin !== undefined) {
      const { users, acls } = this.#stateFile.facts
      const url = this.#cluster?.metricsUrl
      const metricsPort = url === undefined ? undefined : Number(new URL(url).port)
      const [revisions, zones] = [this.#revisions, this.#zones]
      const remembered = { revisions, zones, users, acls, metricsPort }
      return planSteps(wanted, await observeCluster(admin, remembered))
    }
    // If the cluster exists but is stopped, plan only its start. The remaining steps can be planned
    // once the brokers are running.
    if (this.#stateFile.facts.begunWith !== undefined) return [{ kind: 'start' }]
    return [{ kind: 'create' }, ...planSteps(wanted, newCluster(wanted))]
  }

  async #executeStep(step: Step, spec: CheckedProvision, wanted: DesiredCluster): Promise<void> {
    if (step.kind === 'create' || step.kind === 'start') {
      await this.#start(spec, wanted)
      return
    }
    const [cluster, admin] = [this.#cluster, this.#admin]
    assert(
      cluster !== undefined && admin !== undefined,
      'cannot run the step: no cluster is running',
    )
    cluster.reconfigure(this.#startSpec(spec))
    const context: StepContext = {
      cluster,
      admin,
      clock: this.#clock,
      passwordOf: user => spec.users.find(({ name }) => name === user)?.password ?? '',
      onStarted: (brokerId, zone) => {
        this.#revisions.set(brokerId, wanted.revision)
        if (zone !== undefined) this.#zones.set(brokerId, zone)
      },
      onRemoved: brokerId => this.#revisions.delete(brokerId),
    }
    await executeStep(step, context)
    await this.#rememberUser(step, wanted)
  }

  async #rememberUser(step: Step, wanted: DesiredCluster): Promise<void> {
    if (step.kind !== 'setPassword' && step.kind !== 'removeUser') return
    const { [step.user]: _, ...others } = this.#stateFile.facts.users
    const fingerprint = wanted.users[step.user]
    const own = fingerprint === undefined ? {} : { [step.user]: fingerprint }
    await this.#stateFile.updateFields({ users: { ...others, ...own } })
  }

  async #start(spec: CheckedProvision, { revision }: DesiredCluster): Promise<void> {
    // A previous `Cluster` object may be left over, because it never became ready or because all
    // its brokers are down. Close it first.
    await this.#closeCluster()
    const processes = new BrokerProcesses(await ProcessLauncher.open())
    await this.#run(processes, this.#startSpec(spec), () => revision)
  }

  async #takeOverBrokers({ old, heritage: { socketDirectory, brokers } }: Handover): Promise<void> {
    const { spec } = this.#stateFile.facts
    if (spec === undefined || brokers.length === 0) {
      old.end()
      return
    }
    const launcher = await ProcessLauncher.open(socketDirectory)
    this.#upgradeLauncher = new UpgradeLauncher(launcher, old, brokers, this.#clock)
    const revisions = new Map(brokers.map(({ brokerId, revision }) => [brokerId, revision]))
    // The stored spec has no secrets, so it cannot be used to launch a broker. It is enough here,
    // because the brokers are already running. Restarts wait until `apply` supplies the secrets.
    const initialSpec = this.#startSpec(checkStored(spec))
    await this.#run(
      new BrokerProcesses(this.#upgradeLauncher),
      initialSpec,
      id => revisions.get(id) ?? {},
    )
  }

  async #run(
    processes: BrokerProcesses,
    spec: ClusterSpec,
    revisionOf: (brokerId: number) => Readonly<Record<string, string>>,
  ): Promise<void> {
    const cluster = await startWith(async () => processes, spec)
    this.#processes = processes
    this.#cluster = cluster
    this.#revisions.clear()
    for (const { brokerId, zone } of cluster.brokers) {
      this.#revisions.set(brokerId, revisionOf(brokerId))
      this.#zones.set(brokerId, zone)
    }
    await cluster.ready()
    const admin = cluster.client({ clientId: 'klamm-provision', logger: 'silent' }).admin()
    this.#admin = admin
    this.#tasks.spawn('watching the brokers', signal => this.#watch(cluster, admin, signal))
  }

  /**
   * The spec to start the cluster with. It uses the cluster's initial broker count, even if brokers
   * have been added or removed since.
   */
  #startSpec(spec: CheckedProvision): ClusterSpec {
    const brokersPerZone = this.#stateFile.facts.begunWith ?? spec.brokersPerZone
    return startSpec({ ...spec, brokersPerZone }, dataDirectoryIn(this.#directory))
  }

  /** Password fingerprints by user. An unchanged password keeps its stored fingerprint. */
  #fingerprints({ users }: CheckedProvision): Readonly<Record<string, string>> {
    const known = this.#stateFile.facts.users
    const entries = users.map(({ name, password }) => {
      const before = known[name]
      const isSame = before !== undefined && matchesFingerprint(password, before)
      return [name, isSame ? before : fingerprintOf(password)] as const
    })
    return Object.fromEntries(entries)
  }

  /**
   * Periodically checks for crashed brokers and expands volumes that are filling up. Recoveries and
   * expansions are recorded as operations in the state file.
   */
  async #watch(cluster: Cluster, admin: Admin, signal: AbortSignal): Promise<void> {
    const healing = new Healing(cluster, admin, this.#stateFile)
    const volumes = new Volumes(admin, this.#stateFile, this.#clock)
    while (this.#cluster === cluster) {
      await this.#clock.sleep(watchIntervalMs, signal)
      try {
        if (!this.#isBusy || healing.isInProgress) await healing.check()
        if (!this.#isBusy && !healing.isInProgress) await volumes.check()
      } catch (error) {
        // A failed request is retried at the next check.
        if (!KafkaError.is(error)) throw error
      }
      if (healing.isLost) await this.#closeCluster()
    }
  }
}

async function removeData(directory: string): Promise<void> {
  await rm(dataDirectoryIn(directory), { recursive: true, force: true })
}
