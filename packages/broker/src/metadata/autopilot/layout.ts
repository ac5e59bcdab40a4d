// The replicas as one round of planning sees them: where they are or are headed, and the changes
// that the round has made. Every change to a partition passes the safety rule here.

import { assert } from '@klamm/base'
import { changePartition, type PartitionTarget } from '../controller/partition-change.ts'
import { ReplicaBudget } from '../controller/replica-limits.ts'
import { type ControllerState, ElectionConfigs } from '../controller/state.ts'
import { isInternalTopic } from '../controller/topic-names.ts'
import { type PartitionImage, partitionAfter } from '../image/partition.ts'
import type { TopicImage } from '../image/topics.ts'
import { type ConfigRecord, noLeader, type PartitionChangeRecord } from '../records/records.ts'
import { countInZone, isFit, isGoing, type Member, type Members } from './members.ts'
import {
  markName,
  markRecords,
  regularReplicas,
  standbyReplicas,
  standbyResource,
  targetReplicas,
} from './standby-marks.ts'
import type { Decision } from './stored.ts'
import { type TopicPolicy, topicPolicy } from './topic-policy.ts'

/** How many replicas one broker copies at a time. They share its throttle. */
export const maxCopiesPerBroker = 32

/** Partition changes per round. Most of them interrupt a partition briefly. */
const maxChangesPerRound = 500

/** Counts by broker id. */
export class Tally {
  readonly #counts = new Map<number, number>()

  of(id: number): number {
    return this.#counts.get(id) ?? 0
  }

  add(ids: readonly number[], amount: number): void {
    for (const id of ids) this.#counts.set(id, this.of(id) + amount)
  }
}

/** Regular replicas and preferred leaders by broker, as they will be after all reassignments. */
export class Load {
  readonly replicas = new Tally()
  readonly leaders = new Tally()

  add(replicas: readonly number[], amount: number): void {
    this.replicas.add(replicas, amount)
    this.leaders.add(replicas.slice(0, 1), amount)
  }
}

/** One partition, as it was when the round began. A round changes it at most once. */
export interface Place {
  readonly topic: TopicImage
  readonly policy: TopicPolicy
  /** Of this topic alone. */
  readonly load: Load
  readonly index: number
  readonly partition: PartitionImage
  /** Those of its replicas that are standby replicas. The others are its regular replicas. */
  readonly standby: readonly number[]
}

/** The regular replicas, including one that a move is about to remove. */
export function regularOf({ partition, standby }: Place): readonly number[] {
  const { replicas } = partition
  return standby.length === 0 ? replicas : replicas.filter(id => !standby.includes(id))
}

/** The regular replicas that a reassignment is adding. */
export function addingOf({ partition, standby }: Place): readonly number[] {
  return partition.addingReplicas.filter(id => !standby.includes(id))
}

/** The brokers as one round sees them. */
export interface Brokers {
  readonly members: Members
  /** The ids of the data brokers. */
  readonly data: readonly number[]
  /** The new brokers that are to have a replica of everything, newest first. */
  readonly successors: readonly number[]
}

interface Change {
  readonly target: PartitionTarget
  /** The standby replicas afterwards. Default: the same. */
  readonly standby?: readonly number[]
  /** Default: `online`. */
  readonly election?: 'online' | 'preferred'
  readonly decision?: Decision | undefined
}

export class Layout {
  readonly members: Members
  readonly data: readonly Member[]
  /** Sorted by topic name and partition index. */
  readonly places: readonly Place[]
  readonly load = new Load()
  readonly records: PartitionChangeRecord[] = []
  /** Each decision once, by its text. */
  readonly decisions = new Map<string, Decision>()
  /** By broker, the replicas that it is copying. */
  readonly #copies = new Tally()
  /** The standby replicas of each partition that this round has changed. */
  readonly #changed = new Map<Place, readonly number[]>()
  readonly #successors: readonly number[]
  readonly #state: ControllerState
  readonly #configs: ElectionConfigs
  readonly #budget: ReplicaBudget

  constructor(state: ControllerState, { members, data, successors }: Brokers) {
    this.#successors = successors
    this.members = members
    this.data = data.flatMap(id => members.get(id) ?? [])
    this.#state = state
    this.#configs = new ElectionConfigs(state)
    this.#budget = new ReplicaBudget(state)
    const topics = [...state.image.topics.values()].sort((a, b) => (a.name < b.name ? -1 : 1))
    this.places = topics.flatMap(topic => {
      const [policy, load] = [topicPolicy(state, topic.name), new Load()]
      return topic.partitions.map((partition, index) => {
        const standby = standbyReplicas(state.image, topic, index)
        return { topic, policy, load, index, partition, standby }
      })
    })
    for (const place of this.places) this.#count(place, 1)
  }

  get isIdle(): boolean {
    return this.#changed.size === 0
  }

  get isRoundFull(): boolean {
    return this.#changed.size >= maxChangesPerRound
  }

  isData(id: number): boolean {
    return this.data.some(each => each.id === id)
  }

  hasChanged(place: Place): boolean {
    return this.#changed.has(place)
  }

  /** Whether a regular replica may stay on this broker. */
  keeps({ policy }: Place, id: number): boolean {
    return this.isData(id) || (policy.isPinned && !isGoing(this.members.get(id)))
  }

  /** The new brokers that are to have the partition: no more than it has replicas. */
  successorsOf({ policy }: Place): readonly number[] {
    return this.#successors.slice(0, policy.wanted)
  }

  minIsrOf({ topic }: Place): number {
    return this.#configs.of(topic.name).minInsyncReplicas
  }

  /** For a partition of a priority topic, the regular replicas of the main topic's partition. */
  mainReplicas({ policy: { main }, index }: Place): readonly number[] | undefined {
    return main?.partitions[index] && regularReplicas(this.#state.image, main, index)
  }

  /** The data brokers that could take another regular replica of the partition. */
  targets(place: Place): Member[] {
    return this.data.filter(each => isFit(each) && !regularOf(place).includes(each.id))
  }

  isBusy({ id }: Member): boolean {
    return this.#copies.of(id) >= maxCopiesPerBroker
  }

  /** How many replicas of the partition, without the one on `out`, are in the zone of `member`. */
  zoneMates(member: Member, place: Place, out: number | undefined): number {
    const others = regularOf(place)
      .filter(id => id !== out)
      .map(id => this.members.get(id))
    return countInZone(member, others)
  }

  /**
   * Starts to copy the partition to `taken`, or promotes the standby replica that is there. The
   * replica on `out` is removed once the copy is in sync; on a new broker it becomes a standby
   * replica instead. Returns why not, if the broker has no room for another replica.
   */
  copy(place: Place, taken: number, out: number | undefined, reason: string): string | undefined {
    const regular = regularOf(place)
    assert(!regular.includes(taken), 'a broker has one replica of a partition')
    assert(out === undefined || regular.includes(out), 'only a regular replica is moved')
    const noRoom = place.standby.includes(taken) ? undefined : this.#reserve(place, [taken])
    if (noRoom !== undefined) return noRoom
    const outs = out === undefined ? [] : [out]
    const demoted = outs.filter(id => this.successorsOf(place).includes(id))
    const others = place.standby.filter(id => id !== taken)
    const swapped = regular.map(id => (id === out ? taken : id))
    const target = {
      replicas: [...swapped, out ?? taken, ...others],
      addingReplicas: [...place.partition.addingReplicas.filter(id => id !== taken), taken],
      removingReplicas: demoted.length > 0 ? [] : outs,
    }
    const action =
      out === undefined
        ? `copying replicas to broker ${taken}`
        : `moving replicas from broker ${out} to broker ${taken}`
    this.#change(place, { target, standby: [...demoted, ...others], decision: { action, reason } })
    return undefined
  }

  /**
   * Gives the partition these regular replicas at once, which ends any move. Returns false, and
   * changes nothing, if that is not safe. A replica on a new broker stays as a standby replica.
   */
  keepOnly(place: Place, regular: readonly number[], decision?: Decision): boolean {
    const { replicas, addingReplicas } = place.partition
    const isSpared = (id: number) =>
      place.standby.includes(id) || this.successorsOf(place).includes(id)
    const standby = replicas.filter(id => !regular.includes(id) && isSpared(id))
    const target = {
      replicas: [...regular, ...standby],
      addingReplicas: addingReplicas.filter(id => standby.includes(id)),
      removingReplicas: [],
    }
    return regular.length > 0 && this.#shrink(place, target, standby, decision)
  }

  /** Starts to copy the partition to these brokers. Returns why not, if one has no room. */
  addStandbys(place: Place, ids: readonly number[]): string | undefined {
    if (ids.length === 0) return undefined
    const noRoom = this.#reserve(place, ids)
    if (noRoom !== undefined) return noRoom
    const { replicas, addingReplicas } = place.partition
    const reason = ids.some(id => this.#successors.includes(id))
      ? 'new brokers may be about to replace the older ones'
      : 'all brokers with a replica are stopping'
    this.#change(place, {
      target: { replicas: [...replicas, ...ids], addingReplicas: [...addingReplicas, ...ids] },
      standby: [...place.standby, ...ids],
      decision: { action: 'copying standby replicas', reason },
    })
    return undefined
  }

  /** Removes a standby replica, and lets a move go on. Returns false if that is not safe. */
  dropStandby(place: Place, id: number): boolean {
    assert(place.standby.includes(id), 'only a standby replica is dropped')
    const { replicas, addingReplicas } = place.partition
    const rest = (ids: readonly number[]) => ids.filter(each => each !== id)
    const target = { replicas: rest(replicas), addingReplicas: rest(addingReplicas) }
    const action = `removing the standby replicas of broker ${id}`
    return this.#shrink(place, target, rest(place.standby), {
      action,
      reason: 'no deploy needs them there',
    })
  }

  /** Makes `leader`, which must have every committed record, the leader of an offline partition. */
  elect(place: Place, leader: number): void {
    assert(place.partition.leader === noLeader, 'only an offline partition needs an heir')
    const decision = {
      action: `broker ${leader} leads offline partitions`,
      reason: 'their eligible leaders are away, and it has flushed every committed record',
    }
    this.#change(place, { target: { isr: [leader] }, decision })
  }

  /** Makes `leader` the preferred leader, and elects it if it is in sync. */
  prefer(place: Place, leader: number, decision?: Decision): void {
    const replicas = [leader, ...place.partition.replicas.filter(id => id !== leader)]
    this.#change(place, { target: { replicas }, election: 'preferred', decision })
  }

  /** The records that mark the standby replicas after this round, and delete stale marks. */
  markRecords(): ConfigRecord[] {
    const { image } = this.#state
    const stored = image.configs.of('broker', standbyResource)
    const marks = new Map<string, readonly number[]>([...stored.keys()].map(name => [name, []]))
    for (const place of this.places) {
      const standby = this.#changed.get(place) ?? place.standby
      if (standby.length > 0) marks.set(markName(place.topic, place.index), standby)
    }
    const all = [...marks].flatMap(([name, ids]) => markRecords(image, name, ids))
    // The marks of changed partitions go with their changes. Those of a deleted topic can wait.
    const changed = new Set([...this.#changed.keys()].map(each => markName(each.topic, each.index)))
    const stale = all.filter(({ name }) => !changed.has(name)).slice(0, maxChangesPerRound)
    return [...all.filter(({ name }) => changed.has(name)), ...stale]
  }

  #reserve({ topic }: Place, ids: readonly number[]): string | undefined {
    return this.#budget.take([ids], { isInternal: isInternalTopic(topic.name) })?.message
  }

  /**
   * Removes replicas only if an in-sync replica remains to lead, and a partition that accepted
   * writes still does (PILOT-2, PILOT-3).
   */
  #shrink(
    place: Place,
    target: PartitionTarget & Pick<PartitionImage, 'replicas' | 'addingReplicas'>,
    standby: readonly number[],
    decision: Decision | undefined,
  ): boolean {
    const before = place.partition.isr
    const isr = before.filter(id => target.replicas.includes(id))
    const copying = target.addingReplicas.filter(id => !isr.includes(id))
    const counted = target.replicas.length - copying.length
    if (isr.length < Math.max(1, Math.min(this.minIsrOf(place), counted, before.length)))
      return false
    this.#change(place, { target: { ...target, isr }, standby, decision })
    return true
  }

  #change(place: Place, change: Change): void {
    const { topic, index, partition } = place
    const { target, standby = place.standby, election = 'online', decision } = change
    assert(!this.hasChanged(place), 'a round changes a partition at most once')
    if (partition.leader === noLeader && target.isr === undefined) return
    const mayLead = (id: number) => this.#state.image.cluster.isActive(id)
    const context = { election, config: this.#configs.of(topic.name), mayLead }
    const record = changePartition(topic.id, index, partition, target, context)
    if (record === undefined && `${standby}` === `${place.standby}`) return
    const after = record === undefined ? partition : partitionAfter(partition, record)
    assert(
      standby.every(id => after.replicas.includes(id)),
      'a standby replica is a replica',
    )
    if (record !== undefined) this.records.push(record)
    this.#changed.set(place, standby)
    if (decision !== undefined) this.decisions.set(decision.action + decision.reason, decision)
    this.#count(place, -1)
    this.#count({ ...place, partition: after, standby }, 1)
  }

  #count({ load, policy, partition, standby }: Place, amount: number): void {
    const copying = partition.addingReplicas.filter(id => !partition.isr.includes(id))
    this.#copies.add(copying, amount)
    // A priority topic goes where its main topic goes, so it takes no part in evening out.
    if (policy.main !== undefined) return
    const regular = targetReplicas(partition).filter(id => !standby.includes(id))
    load.add(regular, amount)
    this.load.add(regular, amount)
  }
}
