// The autopilot of one controller (docs/internals/design/scaling.md#the-autopilot). From the
// metadata, the brokers' sessions and the state of the quorum, it decides the next steps toward a
// replicated, balanced cluster.

import { assert } from '@klamm/base'
import type { ConfigChange } from '@klamm/raft'
import { type AutopilotConfig, autopilotConfig } from '../../config/autopilot-config.ts'
import { brokerValue } from '../../config/effective.ts'
import { isTrue } from '../../config/topic-config.ts'
import { retireBrokerIds } from '../controller/broker-ids.ts'
import { type ControllerState, layersOf } from '../controller/state.ts'
import type { MetadataImage } from '../image/image.ts'
import type { MetadataRecord } from '../records/records.ts'
import { DeployWindow, successorsOf } from './arrivals.ts'
import { chooseDataBrokers, type DataBrokers } from './data-brokers.ts'
import { historyRecords } from './decision-history.ts'
import { followDefaults, type Shrinkage } from './defaults.ts'
import { evenOut } from './even-out.ts'
import { expectedSize, shortfallOf } from './expected-size.ts'
import { handOverOf } from './hand-over.ts'
import { type Brokers, Layout } from './layout.ts'
import { Attendance, isFit, isGone, lowest, type Member, type Members, stays } from './members.ts'
import { type Repair, repair } from './repair.ts'
import {
  type Arrivals,
  configRecord,
  type Decision,
  type Roles,
  storedAutopilot,
  storedRecords,
} from './stored.ts'
import { fullReplication } from './topic-policy.ts'
import { type QuorumView, VoterChanges, wantedVoters } from './voters.ts'

export interface AutopilotInput {
  readonly quorum: QuorumView
  /** Monotonic time, on which every decision is based. */
  readonly nowMs: number
  /** Only for display. */
  readonly wallMs: number
}

export interface Plan {
  readonly records: readonly MetadataRecord[]
  readonly voterChange: ConfigChange | undefined
  /** The decisions to log. */
  readonly decisions: readonly Decision[]
  /** When to plan again, even if neither the metadata nor a session has changed. */
  readonly wakeMs: number | undefined
}

const noPlan: Plan = { records: [], voterChange: undefined, decisions: [], wakeMs: undefined }

const off = { roles: undefined, blocked: undefined }

/** What the partitions and the defaults need. Computing it takes time linear in the partitions. */
interface Work extends Repair {
  readonly records: readonly MetadataRecord[]
  readonly decisions: readonly Decision[]
  /** Decisions that come up again in each round of a long task. */
  readonly moves: readonly Decision[]
}

/** What one plan has established. */
interface Round extends AutopilotInput {
  readonly state: ControllerState
  readonly config: AutopilotConfig
  readonly members: Members
  readonly data: DataBrokers
  readonly voterIds: readonly number[]
  /** The voters that the quorum should have. */
  readonly wanted: readonly number[]
  readonly arrivals: Arrivals
  readonly work: Work
}

export class Autopilot {
  readonly #attendance = new Attendance()
  readonly #voterChanges = new VoterChanges()
  readonly #deployWindow = new DeployWindow()
  /** The last work, with everything that it was computed from. */
  #last: { readonly inputs: readonly unknown[]; readonly work: Work } | undefined

  plan(state: ControllerState, input: AutopilotInput): Plan {
    const { image, heartbeats } = state
    const config = autopilotConfig(layersOf(state))
    if (config === undefined) return { ...noPlan, records: storedRecords(image, off) }
    const voterIds = input.quorum.configuration.voters.map(({ nodeId }) => nodeId)
    const present = this.#attendance.members(state, voterIds, config, input.nowMs)
    const wakeMs = this.#attendance.nextChangeMs
    // A new controller learns only from a heartbeat whether a broker is leaving.
    const isUnheard = ({ id, isActive }: Member) => isActive && heartbeats.intent(id) === undefined
    if ([...present.values()].some(isUnheard)) return { ...noPlan, wakeMs }
    const { holders } = image.topics
    const before = storedAutopilot(image).roles
    const current = before?.data ?? [...holders, ...voterIds]
    const { members, lastId } = withLastStaying(present, current, [...holders, ...voterIds])
    const most = config.dataBrokers
    const all = [...members.values()]
    const staying = all.filter(each => !isStopping(before, each)).map(({ id }) => id)
    const awaited = (before?.expected ?? 0) >= fullReplication ? staying : []
    const data = chooseDataBrokers({ members: all, current, holders, most, awaited })
    const shrinkage = {
      isShort: expectedSize(before, data.ids, members, config) >= fullReplication,
      isAnnounced: most < fullReplication || !current.every(id => staying.includes(id)),
    }
    const hasTopics = image.topics.size > 0
    const { nowMs } = input
    const arrivals = this.#deployWindow.arrivals({ before, members, config, hasTopics, nowMs })
    const successors = successorsOf(arrivals, members, config).map(({ id }) => id)
    const work = this.#work(state, { members, data: data.ids, successors }, shrinkage)
    const wanted = wantedVoters(members, data.ids, voterIds, work.hasSoleCopies)
    if (work.copying.size === 0) this.#deployWindow.copied(arrivals, nowMs)
    const round = { ...input, state, config, members, data, voterIds, wanted, arrivals, work }
    const plan = this.#planOf(round, lastId)
    const ends = [this.#deployWindow.endMs(config), this.#deployWindow.settlesMs(arrivals)]
    const times = [plan.wakeMs, wakeMs, ...ends].flatMap(ms => ms ?? [])
    return { ...plan, wakeMs: times.length === 0 ? undefined : Math.min(...times) }
  }

  /** Also answers the brokers that want to go. `lastId` is refused, because it must stay. */
  #planOf(round: Round, lastId: number | undefined): Plan {
    const { state, members, data, wanted, voterIds, work, quorum } = round
    const { image, heartbeats } = state
    const { change, wakeMs } = this.#voterChanges.next(members, wanted, quorum, round.nowMs)
    const forgotten = [...members.values()].filter(each => mayForget(round, each))
    const roles = rolesOf(round, forgotten)
    const facts = {
      members,
      repair: work,
      storing: new Set([...image.topics.holders, ...data.ids]),
      stopping: roles.stopping,
      finishing: [...members.keys()].filter(id => heartbeats.isFinishing(id)),
      voterIds,
      wantedVoterIds: wanted,
      isQuorumChanging: quorum.configurationIndex > quorum.commitIndex,
      areVotersSettled: wakeMs === undefined,
    }
    for (const member of members.values())
      heartbeats.answer(member.id, member.id === lastId ? 'last' : handOverOf(facts, member))
    // A broker that may return is no problem yet, even if its replicas cannot move.
    const stuck = [...work.blocked].filter(([id]) => id < 0 || isGone(members.get(id)))
    const blocked = [...shortfallOf(roles.expected, data.ids), ...stuck.map(([, each]) => each)]
    const events = [
      ...data.decisions,
      ...work.decisions,
      ...(change === undefined ? [] : [voterDecision(round, change)]),
      ...forgotten.map(forgetDecision),
    ]
    const history = historyRecords(image, { events, moves: work.moves, blocked }, round.wallMs)
    return {
      records: [
        ...work.records,
        ...forgotten.flatMap(({ id }) => forgetRecords(image, id)),
        ...retireBrokerIds(
          image,
          forgotten.map(({ id }) => id),
        ),
        ...storedRecords(image, { roles }),
        ...history.records,
      ],
      voterChange: change,
      decisions: history.decisions,
      wakeMs,
    }
  }

  #work(state: ControllerState, brokers: Brokers, shrinkage: Shrinkage): Work {
    const { members, data, successors } = brokers
    const { topics, configs } = state.image
    const facts = JSON.stringify([data, successors, shrinkage, ...members.values()])
    const inputs = [topics, configs, facts]
    if (this.#last?.inputs.every((each, i) => each === inputs[i])) return this.#last.work
    const work = workOf(state, brokers, shrinkage)
    this.#last = { inputs, work }
    return work
  }
}

function workOf(state: ControllerState, brokers: Brokers, shrinkage: Shrinkage): Work {
  const layout = new Layout(state, brokers)
  const repaired = repair(layout)
  const defaults = followDefaults(state, Math.max(1, brokers.data.length), shrinkage)
  // Both may change the same partition. The defaults go first, so min ISR falls before replicas do.
  if (defaults.records.length > 0) return { ...repaired, ...defaults, moves: [] }
  if (!repaired.isBusy && layout.data.every(each => each.isSettled && stays(each))) {
    evenOut(layout, isTrue(brokerValue('auto.leader.rebalance.enable', layersOf(state))))
  }
  const moves = [...layout.decisions.values()]
  return {
    ...repaired,
    records: [...layout.records, ...layout.markRecords()],
    decisions: [],
    moves,
  }
}

/**
 * If brokers want to leave and none would remain to take their data, one of them must stay. It is
 * never one that holds nothing, because that one may already have been told that it can go.
 */
function withLastStaying(members: Members, data: readonly number[], holding: readonly number[]) {
  const all = [...members.values()]
  const canTakeOver = (each: Member) => (data.includes(each.id) ? stays(each) : isFit(each))
  const leaving = all.filter(({ id, isActive, intent }) => {
    return isActive && intent === 'leave' && (data.includes(id) || holding.includes(id))
  })
  const last = all.some(canTakeOver) ? undefined : lowest(leaving, ({ id }) => [!data.includes(id)])
  if (last === undefined) return { members, lastId: undefined }
  return { members: new Map(members).set(last.id, { ...last, intent: 'stay' }), lastId: last.id }
}

/** A broker is forgotten only when it has neither a replica nor a vote (PILOT-4). */
function mayForget({ state, data, voterIds, quorum, nowMs }: Round, member: Member): boolean {
  const { id, intent, isActive, isExpired, hasEnded } = member
  const broker = state.image.cluster.broker(id)
  if (broker === undefined || isActive || state.image.topics.holders.has(id)) return false
  if (data.ids.includes(id) || voterIds.includes(id)) return false
  if (quorum.configurationIndex > quorum.commitIndex) return false
  if (hasEnded) return isExpired || intent === 'leave'
  // A broker that takes long to start is fenced, but sends heartbeats.
  return isExpired && !state.heartbeats.isAlive(id, broker.epoch, nowMs)
}

function forgetRecords({ cluster, configs }: MetadataImage, brokerId: number): MetadataRecord[] {
  assert(!cluster.isActive(brokerId), 'a broker that serves is not forgotten')
  const names = [...configs.of('broker', `${brokerId}`).keys()]
  return [
    { kind: 'unregisterBroker', brokerId, brokerEpoch: cluster.broker(brokerId)?.epoch ?? -1 },
    ...names.map(name => configRecord('broker', `${brokerId}`, name, undefined)),
  ]
}

function forgetDecision({ id, intent }: Member): Decision {
  const why = intent === 'leave' ? 'has left' : 'has been away for klamm.autopilot.replace.after.ms'
  return { action: `broker ${id} is forgotten`, reason: `it ${why}, and holds nothing` }
}

function voterDecision({ wanted }: Round, { kind, voter }: ConfigChange): Decision {
  const action = `broker ${voter.nodeId} ${kind === 'addVoter' ? 'votes' : 'no longer votes'}`
  if (kind === 'removeVoter' && wanted.includes(voter.nodeId))
    return { action, reason: 'it has returned with another disk' }
  const reason =
    wanted.length === 1
      ? `with fewer than three data brokers running, broker ${wanted[0]} is to be the only voter`
      : `the voters are to be brokers ${wanted.toSorted((a, b) => a - b).join(', ')}`
  return { action, reason }
}

/** Whether the broker has announced a stop or a departure, also to an earlier controller. */
function isStopping(before: Roles | undefined, { id, isActive, intent }: Member): boolean {
  return intent !== 'stay' || (!isActive && before?.stopping?.includes(id) === true)
}

function rolesOf(round: Round, forgotten: readonly Member[]): Required<Roles> {
  const { state, config, members, data, wanted, voterIds, arrivals, work, wallMs } = round
  const before = storedAutopilot(state.image).roles
  const all = [...members.values()].filter(each => !forgotten.includes(each))
  const idsOf = (has: (member: Member) => boolean) => all.filter(has).map(({ id }) => id)
  // A broker that merely takes over a vote from a running one adds no redundancy.
  const lacksVotes = voterIds.filter(id => members.get(id)?.isActive).length < wanted.length
  const getsVote = (id: number) => lacksVotes && wanted.includes(id) && !voterIds.includes(id)
  // Only a cluster that has never had its brokers waits for them.
  const isNew = before === undefined ? state.image.topics.size === 0 : before.awaited > 0
  const expected = Math.min(config.expectedBrokers, config.dataBrokers, fullReplication)
  const serving = data.ids.filter(id => members.get(id)?.isActive).length
  return {
    data: data.ids,
    standby: idsOf(({ id, isActive }) => isActive && !data.ids.includes(id)),
    leaving: idsOf(({ isActive, intent }) => isActive && intent === 'leave'),
    needed: idsOf(({ id }) => work.needed.has(id) || getsVote(id) || id === data.nextInLine),
    away: idsOf(({ isActive }) => !isActive).map(brokerId => {
      return before?.away.find(each => each.brokerId === brokerId) ?? { brokerId, sinceMs: wallMs }
    }),
    awaited: isNew && serving < expected ? expected : 0,
    stopping: idsOf(each => isStopping(before, each)),
    expected: expectedSize(before, data.ids, members, config),
    arrivals,
    copying: idsOf(({ id }) => work.copying.has(id)),
  }
}
