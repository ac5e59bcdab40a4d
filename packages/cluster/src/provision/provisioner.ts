// Keeps one cluster as its operator wants it: plans, carries out and remembers. Lives in a process
// of its own, see run-supervisor.ts. After that was killed the next one goes on by planning anew.

import { mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { assert } from '@klamm/base'
import { type Clock, ConfigError, type Logger, TaskScope } from '@klamm/base/env'
import { type Admin, KafkaError } from '@klamm/client'
import type { Cluster } from '../cluster.ts'
import { ProcessLauncher } from '../launch-process.ts'
import type { ClusterSpec } from '../spec.ts'
import { startWith } from '../start-cluster.ts'
import { allInSync, carryOut, type Site } from './carry-out.ts'
import { Healing } from './healing.ts'
import { Heir } from './heir.ts'
import { Journal, type Operation } from './journal.ts'
import { Keeper } from './keeper.ts'
import { look } from './look.ts'
import { type Inheritance, type SupervisorProgram, startSuccessor } from './next-supervisor.ts'
import { fingerprintOf, isPassword } from './passwords.ts'
import {
  newCluster,
  planSteps,
  type Step,
  textOfAcl,
  textOfStep,
  type WantedCluster,
} from './plan-steps.ts'
import { startSpec, wantedCluster } from './settings.ts'
import {
  type CheckedProvision,
  checkChange,
  checkProvision,
  checkStored,
  type ProvisionSpec,
  withoutSecrets,
} from './spec.ts'
import { type ClusterState, stateOf } from './state.ts'
import { rejectWarnings } from './stored-configs.ts'
import { Volumes } from './volumes.ts'

/** What an operator is told of a cluster. */
export interface ProvisionStatus {
  /** Of the process that has the cluster; undefined: nobody does. */
  readonly pid: number | undefined
  /** Its Klamm, see version.ts. */
  readonly version: string | undefined
  readonly state: ClusterState
  readonly clusterId: string | undefined
  readonly brokers: Cluster['brokers']
  /** The latest last. */
  readonly operations: readonly Operation[]
  /** As it was applied last, without passwords. */
  readonly spec: Journal['facts']['spec']
}

/** What is planned leads to what is wanted; more rounds than this would be a mistake of ours. */
const maxRounds = 5

/** Between two looks at whether all brokers run and have room, in ms. */
const watchMs = 1_000

export interface ProvisionSite {
  /** Of the cluster alone, and this process has it. */
  readonly directory: string
  /** Of this process, and of the brokers that it starts. */
  readonly version: string
  readonly clock: Clock
  readonly log: Logger
}

export class Provisioner implements AsyncDisposable {
  readonly #directory: string
  readonly #version: string
  readonly #journal: Journal
  readonly #clock: Clock
  readonly #log: Logger
  readonly #tasks: TaskScope
  #cluster: Cluster | undefined
  #keeper: Keeper | undefined
  /** While another version has brokers of the cluster. */
  #heir: Heir | undefined
  #admin: Admin | undefined
  /** With what each broker was started, and where it is. */
  readonly #revisions = new Map<number, Readonly<Record<string, string>>>()
  readonly #zones = new Map<number, string>()
  /** Operations follow each other. Never rejects. */
  #turn: Promise<unknown> = Promise.resolve()
  #isBusy = false
  #isOver = false

  private constructor({ directory, version, clock, log }: ProvisionSite, journal: Journal) {
    this.#directory = directory
    this.#version = version
    this.#journal = journal
    this.#clock = clock
    this.#log = log
    this.#tasks = new TaskScope((task, error) => log.error(task, { error }))
  }

  /** `inheritance`: what another version has had so far. */
  static async open(site: ProvisionSite, inheritance?: Inheritance): Promise<Provisioner> {
    const { directory, clock, version } = site
    await mkdir(directory, { recursive: true, mode: 0o700 })
    const journal = await Journal.open(directory, clock, version)
    // Somebody was interrupted there.
    if (journal.operations.at(-1)?.kind === 'delete') await removeData(directory)
    const provisioner = new Provisioner(site, journal)
    if (inheritance !== undefined) await provisioner.#inherit(inheritance)
    return provisioner
  }

  status(): ProvisionStatus {
    const { operations, facts } = this.#journal
    return {
      pid: process.pid,
      version: this.#version,
      state: stateOf(operations, this.#cluster !== undefined),
      clusterId: this.#cluster?.clusterId,
      brokers: this.#cluster?.brokers ?? [],
      operations,
      spec: facts.spec,
    }
  }

  /**
   * What `apply` by that version would do, for people. Throws ConfigError when it cannot be done.
   */
  async plan(spec: ProvisionSpec, version: string): Promise<readonly string[]> {
    const checked = checkProvision(spec, this.#journal.facts.spec)
    checkChange(this.#journal.facts.spec, checked)
    const wanted = wantedCluster(checked, this.#fingerprints(checked), version)
    return (await this.#plan(wanted)).map(textOfStep)
  }

  /** Resolves when the cluster is as `spec` says, with what was done; rejects when it cannot be. */
  apply(spec: ProvisionSpec): Promise<Operation | undefined> {
    const checked = checkProvision(spec, this.#journal.facts.spec)
    for (const warning of rejectWarnings(spec)) this.#log.warn(warning)
    return this.#inTurn(() => this.#apply(checked, withoutSecrets(spec)))
  }

  /**
   * Cuts the brokers of a zone off from all others for so long, to see how clients bear that.
   * Resolves when they have everything again.
   */
  cutZone(zone: string, durationMs: number): Promise<Operation> {
    return this.#inTurn(async () => {
      const [cluster, admin] = [this.#cluster, this.#admin]
      if (cluster === undefined || admin === undefined) throw new ConfigError('it does not run')
      const ids = cluster.brokers.filter(broker => broker.zone === zone).map(each => each.brokerId)
      if (ids.length === 0) throw new ConfigError(`no broker runs in ${zone}`)
      return this.#journal.whole('cut', [
        [
          `${zone} is cut off for ${durationMs / 1_000} s`,
          async () => {
            await using cuts = new AsyncDisposableStack()
            for (const id of ids) cuts.use(await cluster.faults.isolate(id))
            await this.#clock.sleep(durationMs)
          },
        ],
        ['every partition has all its copies', () => allInSync({ admin, clock: this.#clock })],
      ])
    })
  }

  /**
   * Has a supervisor of another version follow, which finds the brokers running. Resolves with what
   * is left to be done here: to serve it. Throws ConfigError, and goes on, when it cannot begin.
   */
  handOver(program: SupervisorProgram): Promise<Keeper | undefined> {
    return this.#inTurn(async () => {
      const successor = await startSuccessor(program, this.#directory)
      const keeper = this.#keeper
      const brokers = (this.#cluster?.brokers ?? []).map(({ brokerId, listeners }) => ({
        brokerId,
        ports: listeners.map(({ port }) => port),
        revision: this.#revisions.get(brokerId) ?? {},
      }))
      this.#isOver = true
      keeper?.giveTo(successor)
      await this.#close()
      const socketDirectory = keeper?.socketDirectory ?? ''
      successor.say({ kind: 'heritage', heritage: { socketDirectory, brokers } })
      return keeper
    })
  }

  /** Ends the brokers in order; `apply` starts them again. */
  stop(): Promise<void> {
    return this.#inTurn(() => this.#closeCluster())
  }

  /** Deletes the cluster with everything in it. */
  destroy(): Promise<void> {
    return this.#inTurn(async () => {
      await this.#journal.begin('delete', ['the cluster is deleted with everything in it'])
      await this.#close()
      // Last what says that the rest is to be deleted.
      await removeData(this.#directory)
      await rm(this.#directory, { recursive: true, force: true })
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#turn
    await this.#close()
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

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#turn.then(async () => {
      if (this.#isOver) throw new ConfigError('another version has the cluster now: try again')
      this.#isBusy = true
      try {
        return await work()
      } finally {
        this.#isBusy = false
      }
    })
    this.#turn = done.catch(() => undefined)
    return done
  }

  async #apply(
    spec: CheckedProvision,
    shown: ReturnType<typeof withoutSecrets>,
  ): Promise<Operation | undefined> {
    const wanted = wantedCluster(spec, this.#fingerprints(spec), this.#version)
    checkChange(this.#journal.facts.spec, spec)
    let steps = await this.#plan(wanted)
    if (steps.length === 0) return undefined
    const { facts } = this.#journal
    const known = new Map([...facts.acls, ...wanted.acls].map(acl => [textOfAcl(acl), acl]))
    await this.#journal.remember({
      begunWith: facts.begunWith ?? spec.brokersPerZone,
      spec: shown,
      // From now on what there is of these may be ours.
      acls: [...known.values()],
    })
    const kind = steps[0]?.kind === 'create' ? 'create' : 'update'
    const operation = await this.#journal.begin(kind, steps.map(textOfStep))
    try {
      for (let round = 1; steps.length > 0; round++) {
        assert(round <= maxRounds, 'steps lead to what is wanted')
        if (round > 1) await this.#journal.extend(operation, steps.map(textOfStep))
        for (const step of steps) {
          await this.#journal.step(operation, () => this.#carryOut(step, spec, wanted))
        }
        steps = await this.#plan(wanted)
      }
      this.#heir?.release()
      await this.#journal.remember({ acls: wanted.acls })
      await this.#journal.end(operation)
      return operation
    } catch (error) {
      await this.#journal.end(operation, error)
      throw error
    }
  }

  async #plan(wanted: WantedCluster): Promise<readonly Step[]> {
    const admin = this.#admin
    if (admin !== undefined) {
      const { users, acls } = this.#journal.facts
      const url = this.#cluster?.metricsUrl
      const metricsPort = url === undefined ? undefined : Number(new URL(url).port)
      const [revisions, zones] = [this.#revisions, this.#zones]
      const remembered = { revisions, zones, users, acls, metricsPort }
      return planSteps(wanted, await look(admin, remembered))
    }
    // What else there is to do is known when the brokers run.
    if (this.#journal.facts.begunWith !== undefined) return [{ kind: 'start' }]
    return [{ kind: 'create' }, ...planSteps(wanted, newCluster(wanted))]
  }

  async #carryOut(step: Step, spec: CheckedProvision, wanted: WantedCluster): Promise<void> {
    if (step.kind === 'create' || step.kind === 'start') {
      await this.#start(spec, wanted)
      return
    }
    const [cluster, admin] = [this.#cluster, this.#admin]
    assert(cluster !== undefined && admin !== undefined, 'the brokers were started before')
    cluster.reconfigure(this.#startSpec(spec))
    const site: Site = {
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
    await carryOut(step, site)
    await this.#rememberUser(step, wanted)
  }

  async #rememberUser(step: Step, wanted: WantedCluster): Promise<void> {
    if (step.kind !== 'setPassword' && step.kind !== 'removeUser') return
    const { [step.user]: _, ...others } = this.#journal.facts.users
    const fingerprint = wanted.users[step.user]
    const own = fingerprint === undefined ? {} : { [step.user]: fingerprint }
    await this.#journal.remember({ users: { ...others, ...own } })
  }

  async #start(spec: CheckedProvision, { revision }: WantedCluster): Promise<void> {
    // One that did not come to serve, or has lost all of its brokers.
    await this.#closeCluster()
    const keeper = new Keeper(await ProcessLauncher.open())
    await this.#run(keeper, this.#startSpec(spec), () => revision)
  }

  async #inherit({ old, heritage: { socketDirectory, brokers } }: Inheritance): Promise<void> {
    const { spec } = this.#journal.facts
    if (spec === undefined || brokers.length === 0) {
      old.end()
      return
    }
    const launcher = await ProcessLauncher.open(socketDirectory)
    this.#heir = new Heir(launcher, old, brokers, this.#clock)
    const revisions = new Map(brokers.map(({ brokerId, revision }) => [brokerId, revision]))
    // Without what is secret: nothing is started before `apply` says it.
    const begun = this.#startSpec(checkStored(spec))
    await this.#run(new Keeper(this.#heir), begun, id => revisions.get(id) ?? {})
  }

  async #run(
    keeper: Keeper,
    spec: ClusterSpec,
    revisionOf: (brokerId: number) => Readonly<Record<string, string>>,
  ): Promise<void> {
    const cluster = await startWith(async () => keeper, spec)
    this.#keeper = keeper
    this.#cluster = cluster
    this.#revisions.clear()
    for (const { brokerId, zone } of cluster.brokers) {
      this.#revisions.set(brokerId, revisionOf(brokerId))
      this.#zones.set(brokerId, zone)
    }
    await cluster.ready()
    const admin = cluster.client({ clientId: 'klamm-provision' }).admin()
    this.#admin = admin
    this.#tasks.spawn('watching the brokers', signal => this.#watch(cluster, admin, signal))
  }

  /** Its shape is that in which the cluster was begun; brokers have come and gone since. */
  #startSpec(spec: CheckedProvision): ClusterSpec {
    const brokersPerZone = this.#journal.facts.begunWith ?? spec.brokersPerZone
    return startSpec({ ...spec, brokersPerZone }, dataIn(this.#directory))
  }

  /** Of passwords that are as they were, the one that is known. */
  #fingerprints({ users }: CheckedProvision): Readonly<Record<string, string>> {
    const known = this.#journal.facts.users
    const entries = users.map(({ name, password }) => {
      const before = known[name]
      const isSame = before !== undefined && isPassword(password, before)
      return [name, isSame ? before : fingerprintOf(password)] as const
    })
    return Object.fromEntries(entries)
  }

  /** What happens by itself is remembered like what somebody asked for. */
  async #watch(cluster: Cluster, admin: Admin, signal: AbortSignal): Promise<void> {
    const healing = new Healing(cluster, admin, this.#journal)
    const volumes = new Volumes(admin, this.#journal, this.#clock)
    while (this.#cluster === cluster) {
      await this.#clock.sleep(watchMs, signal)
      try {
        if (!this.#isBusy || healing.isUnderWay) await healing.look()
        if (!this.#isBusy && !healing.isUnderWay) await volumes.look()
      } catch (error) {
        // Who cannot be asked now is asked again.
        if (!KafkaError.is(error)) throw error
      }
      if (healing.isLost) await this.#closeCluster()
    }
  }
}

function dataIn(directory: string): string {
  return join(directory, 'data')
}

async function removeData(directory: string): Promise<void> {
  await rm(dataIn(directory), { recursive: true, force: true })
}
