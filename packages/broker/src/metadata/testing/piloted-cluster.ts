// A controller with the autopilot, toy brokers and a toy quorum, for tests. Every plan is checked
// against the autopilot's invariants.

import { assert } from '@klamm/base'
import type { VoterId } from '@klamm/raft'
import type { Plan } from '../autopilot/autopilot.ts'
import { AutopilotReadiness } from '../autopilot/status.ts'
import { autopilotFeature, fsyncFeature, storedAutopilot } from '../autopilot/stored.ts'
import type { QuorumView } from '../autopilot/voters.ts'
import type { Intent, NewTopic } from '../controller/types.ts'
import { keptOutOfIsr, leastCopies, storedDemotions } from '../image/demotions.ts'
import { noLeader } from '../records/records.ts'
import { partitionMissingOn, violationOfPlan } from './autopilot-invariants.ts'
import { TestCluster } from './test-cluster.ts'

interface Process {
  intent: Intent
  isFull: boolean
  readonly readiness: AutopilotReadiness
  /** When it started, or last gave up a stop. */
  startMs: number
  /** Whether it has an empty disk, and has not been ready yet. */
  isNew: boolean
}

const stepMs = 250

export const windowConfig = 'klamm.autopilot.deploy.window.ms'

export class PilotedCluster extends TestCluster {
  readonly running = new Map<number, Process>()
  voters: readonly VoterId[] = [{ nodeId: 1, directoryId: 'disk-of-1' }]
  /** Whether followers catch up. */
  isReplicating = true
  /** Each as `action: reason`. */
  readonly decisions: string[] = []
  readonly #windowMs: number
  readonly #zones = new Map<number, string>()
  readonly #disks = new Map<number, string>()
  readonly #heardMs = new Map<string, number>()

  /** Without a deploy window, unless `configs` have one, or undefined for the default. */
  constructor(configs: Readonly<Record<string, string | number | undefined>> = {}) {
    const all = Object.entries({ 'klamm.autopilot.enable': 'true', [windowConfig]: 0, ...configs })
    const staticConfigs = new Map(
      all.flatMap(([name, value]) => (value === undefined ? [] : [[name, `${value}`] as const])),
    )
    super({ staticConfigs, sessionTimeoutMs: 3_000 })
    this.#windowMs = Number(staticConfigs.get(windowConfig) ?? Number.POSITIVE_INFINITY)
    this.useAllFeatures()
  }

  get voterIds(): number[] {
    return this.voters.map(({ nodeId }) => nodeId).sort((a, b) => a - b)
  }

  get roles() {
    return storedAutopilot(this.image).roles
  }

  get hasQuorum(): boolean {
    return 2 * this.voters.filter(each => this.isUp(each)).length > this.voters.length
  }

  isUp({ nodeId, directoryId }: VoterId): boolean {
    return this.running.has(nodeId) && this.#disks.get(nodeId) === directoryId
  }

  /** Starts brokers, for the first time or again. */
  up(
    ids: readonly number[],
    options: {
      zone?: string
      disk?: string
      fsync?: boolean
      hasCrashed?: boolean
    } = {},
  ): void {
    for (const id of ids) {
      const { zone = this.#zones.get(id) ?? 'a', disk = this.#disks.get(id) ?? `disk-of-${id}` } =
        options
      const isNew = !this.#disks.has(id) && this.image.topics.size > 0
      this.#zones.set(id, zone)
      this.#disks.set(id, disk)
      const finalized = [...this.image.features].map(([name, level]) => {
        return { name, minLevel: 0, maxLevel: level }
      })
      const features = [...finalized, autopilotFeature]
      if (options.fsync) features.push(fsyncFeature)
      const previousBrokerEpoch = options.hasCrashed ? -1 : this.brokerEpoch(id)
      const { error } = this.register(id, { zone, features, logDirs: [disk], previousBrokerEpoch })
      assert(error === 'NONE', 'the broker registers', () => error)
      const readiness = new AutopilotReadiness(id, { brokerEpoch: 0 })
      this.running.set(id, { intent: 'stay', isFull: false, readiness, startMs: this.nowMs, isNew })
      this.#beat(id, false)
    }
  }

  /** `exit`: the controller notices at once. `vanish`: it notices when the session expires. */
  down(ids: readonly number[], how: 'shutDown' | 'exit' | 'vanish' = 'exit'): void {
    for (const id of ids) {
      if (how === 'shutDown') this.#beat(id, true)
      this.running.delete(id)
      if (how !== 'vanish') this.commit(this.controller.brokerEnded(id, this.brokerEpoch(id)))
    }
  }

  set(id: number, change: Partial<Process>): void {
    const process = this.running.get(id)
    if (process === undefined) return
    if (change.intent === 'stay' && process.intent !== 'stay') process.startMs = this.nowMs
    Object.assign(process, change)
  }

  /** Creates a topic with the defaults, unless `topic` says otherwise. */
  create(name: string, topic: Partial<NewTopic> = {}) {
    return this.createTopic(name, { replicationFactor: -1, ...topic })
  }

  alter(type: 'broker' | 'topic', name: string, configs: Record<string, string | undefined>) {
    const changes = Object.entries(configs).map(([key, value]) => {
      return { name: key, operation: value === undefined ? 'delete' : 'set', value } as const
    })
    const [result] = this.commit(
      this.controller.incrementalAlterConfigs([{ type, name, changes }], false),
    )
    assert(result?.error === 'NONE', 'the configs are accepted', () => `${result?.message}`)
  }

  /** The sorted replicas of each partition. */
  replicasOf(topic: string): number[][] {
    const partitions = this.image.topics.byName(topic)?.partitions ?? []
    return partitions.map(({ replicas }) => replicas.toSorted((a, b) => a - b))
  }

  /** Lets time pass. Nothing is decided while there is no quorum. */
  run(ms: number): void {
    for (let passedMs = 0; passedMs < ms; passedMs += stepMs) {
      this.nowMs += stepMs
      if (!this.hasQuorum) continue
      for (const id of this.running.keys()) this.#beat(id, false)
      this.commit(this.controller.expireSessions(this.nowMs))
      this.plan()
      if (this.isReplicating) this.#replicate()
    }
  }

  plan(): Plan {
    const { nowMs, image: before, voters } = this
    const plan = this.controller.pilot({ quorum: this.#quorum(), nowMs, wallMs: nowMs })
    this.commit({ records: plan.records, reply: undefined })
    this.decisions.push(...plan.decisions.map(({ action, reason }) => `${action}: ${reason}`))
    const { voterChange: change } = plan
    if (change?.kind === 'addVoter') this.voters = [...voters, change.voter]
    if (change?.kind === 'removeVoter') this.voters = voters.filter(each => each !== change.voter)
    const violation =
      change !== undefined && !this.hasQuorum
        ? `PILOT-1: ${change.kind} ${change.voter.nodeId} ends the quorum`
        : violationOfPlan(before, this.image, this.options.staticConfigs, this.voterIds)
    if (violation !== undefined) throw new Error(violation)
    this.#checkReadiness()
    return plan
  }

  /** PILOT-6, for each new broker at the moment when it becomes ready. */
  #checkReadiness(): void {
    const { image, running } = this
    for (const [id, process] of running) {
      process.readiness.publish({ after: image })
      if (!process.isNew || process.readiness.reason !== undefined) continue
      process.isNew = false
      if (process.intent !== 'stay' || this.nowMs - process.startMs >= this.#windowMs) continue
      // A broker that has just crashed still has its copy.
      const isOlder = (other: number) => (running.get(other)?.startMs ?? Infinity) < process.startMs
      const missing = partitionMissingOn(
        image,
        image.cluster.sortedIds().filter(each => !isOlder(each)),
      )
      if (missing !== undefined)
        throw new Error(`PILOT-6: broker ${id} is ready, and only older brokers have ${missing}`)
    }
  }

  #beat(brokerId: number, wantShutDown: boolean): void {
    const process = this.running.get(brokerId)
    if (process === undefined) return
    this.#heardMs.set(`${this.#disks.get(brokerId)}`, this.nowMs)
    const request = {
      brokerId,
      brokerEpoch: this.brokerEpoch(brokerId),
      currentMetadataOffset: this.nextOffset - 1,
      wantFence: false,
      wantShutDown,
      cordonedLogDirs: process.isFull ? ['full'] : [],
      intent: process.intent,
    }
    this.commit(this.controller.heartbeat(request, this.nowMs))
  }

  #quorum(): QuorumView {
    const id = this.voters.find(each => this.isUp(each))
    assert(id !== undefined, 'a voter is running')
    const observers = [...this.#disks]
      .map(([nodeId, directoryId]) => ({ nodeId, directoryId }))
      .filter(each => !this.voters.some(({ directoryId }) => directoryId === each.directoryId))
    const progress = { matchIndex: 0, nextIndex: 1, inflightAppends: 0, inflightBytes: 0 }
    const followers = [...this.voters, ...observers]
      .filter(each => each !== id)
      .map(each => ({
        ...progress,
        id: each,
        isVoter: this.voters.includes(each),
        state: 'replicate' as const,
        lastContactMs: this.#heardMs.get(each.directoryId),
      }))
    const indexes = { configurationIndex: 0, commitIndex: 0, lastIndex: 0 }
    return { id, configuration: { voters: this.voters }, followers, ...indexes }
  }

  /** Each leader adds the running followers to its ISR. */
  #replicate(): void {
    for (const { name, partitions } of [...this.image.topics.values()]) {
      for (const [index, { leader, replicas, isr }] of partitions.entries()) {
        if (leader === noLeader || !this.running.has(leader)) continue
        const joining = replicas.filter(id => {
          const canFetch = this.running.get(id)?.isFull === false && this.image.cluster.isActive(id)
          const isKeptOut = keptOutOfIsr(storedDemotions(this.image)).includes(id)
          return canFetch && !isr.includes(id) && !(isKeptOut && isr.length >= leastCopies)
        })
        if (joining.length > 0) this.proposeIsr(name, [...isr, ...joining], { index })
      }
    }
  }
}
