// The fault schedule for a cluster and its clients. It is generated before a simulation run starts,
// so that the run can be repeated with any of the faults removed.

import type { Random } from '@klamm/base'

export const faultKinds = [
  'killProcess',
  'cutPower',
  'killAll',
  'restart',
  'isolate',
  'lagBehind',
  'blockOneWay',
  'split',
  'clog',
  'cutConnection',
  'freeze',
  'slowDisk',
  'failFlush',
  'skewClock',
  'fillDisk',
  'replaceDisk',
  'flipBit',
] as const

/** A kind of fault that the simulation injects. */
export type FaultKind = (typeof faultKinds)[number]

/** Times are in ms from the start of fault injection. */
export interface Fault {
  readonly atMs: number
  readonly kind: FaultKind
  /**
   * The id of the affected broker. For a network fault between two brokers, `other` is the id of
   * the second one.
   */
  readonly victim: number
  readonly other: number
  readonly durationMs: number
  /** How long a killed broker stays down. */
  readonly absenceMs: number
  /** The intensity of the fault, in [0, 1). Its meaning depends on `kind`. */
  readonly share: number
}

/**
 * The kinds of event that can trigger a power cut. `ack`: records were acknowledged to a client.
 * `deletion`: a deletion was acknowledged. `election`: a broker became a partition's leader and may
 * have unreplicated records. `join`: a leader proposed adding a broker to the ISR.
 */
export type PowerCutTrigger = 'ack' | 'deletion' | 'election' | 'join'

/** A power cut that is timed to happen just after an event of the kind `after`. */
export interface PowerCut {
  readonly after: PowerCutTrigger
  /** Which occurrence of the event triggers the power cut: 1 for the first, and so on. */
  readonly count: number
  readonly delayMs: number
  /**
   * The id of the broker that loses power, or undefined if all brokers lose power. For two values
   * of `after`, the event replaces this id with another:
   * - 'election': the id of the new leader
   * - 'join': the id of the broker that is joining the ISR
   */
  readonly victim: number | undefined
  readonly absenceMs: number
  /**
   * How long to delay the partition leader's traffic, in ms. Used only if `after` is 'join'.
   *
   * This reproduces KAFKA-14617. The leader asks the controller to add a follower to the ISR. While
   * the request is delayed, the follower restarts and gets a new broker epoch. The request then
   * arrives with the follower's old epoch.
   */
  readonly leaderAwayMs?: number
  /**
   * If true, the power cut itself is skipped, but the leader's traffic is still delayed by
   * `leaderAwayMs`. The leader's request to expand the ISR then reaches the controller late, and
   * may be outdated. Used only if `after` is 'join'.
   */
  readonly isSpared?: boolean
}

export const clientFaultKinds = ['cut', 'block', 'isolate', 'clog', 'freeze'] as const

export type ClientFaultKind = (typeof clientFaultKinds)[number]

/** A fault that affects a single client. */
export interface ClientFault {
  readonly atMs: number
  readonly kind: ClientFaultKind
  readonly client: string
  readonly broker: number
  readonly durationMs: number
}

export interface FaultSchedule {
  readonly faults: readonly Fault[]
  readonly cuts: readonly PowerCut[]
  readonly clientFaults: readonly ClientFault[]
}

/** The frequency and severity of faults. */
export interface FaultSettings {
  /** Mean time between two faults, in ms. */
  readonly meanFaultMs: number
  /** The maximum duration of a network partition, a process pause or a broker's downtime, in ms. */
  readonly maxFaultMs: number
  /** Mean time between two client faults, in ms. */
  readonly meanClientFaultMs: number
  /** The kinds of client faults. Default: all. */
  readonly clientFaults?: readonly ClientFaultKind[]
  readonly weights: { readonly [K in FaultKind]: number }
  /**
   * For each kind of event, the probability that one broker or all brokers lose power just after
   * such an event.
   */
  readonly cutProbabilities: Readonly<Record<PowerCutTrigger, number>>
}

/**
 * Enables bit flips on disk and disables all faults that lose data. The two must not be combined:
 * corruption can stay undetected for a long time, and if the other replicas lost data meanwhile,
 * the corrupt replica could become the only copy.
 */
export function withBitFlips<T extends FaultSettings>(settings: T): T {
  const harmless = { killProcess: 0, cutPower: 0, killAll: 0, failFlush: 0, replaceDisk: 0 }
  return {
    ...settings,
    weights: { ...settings.weights, ...harmless, flipBit: 2 },
    cutProbabilities: { ack: 0, deletion: 0, election: 0, join: 0 },
  }
}

/** Packet loss and slow flushes that apply for the whole time in which faults are injected. */
export interface Conditions {
  /** The probability of packet loss, which delays data as a TCP retransmission does. */
  readonly lossProbability: number
  /** Per broker: the mean flush latency above the minimum, in ms. */
  readonly meanExtraFlushMs: readonly number[]
}

/**
 * A power cut follows a randomly chosen event, such as the 17th leader election. For each kind of
 * event, this table gives roughly the highest number that can be chosen.
 */
const maxCounts: Record<PowerCutTrigger, number> = {
  ack: 100_000,
  deletion: 1_000,
  election: 1_000,
  join: 1_000,
}
const maxCutDelaysMs: Record<PowerCutTrigger, number> = {
  ack: 5,
  deletion: 5,
  election: 300,
  join: 5,
}
/**
 * The longest time for which a leader is isolated. It is shorter than the leader's session timeout,
 * so that no new leader is elected.
 */
const maxLeaderIsolationMs = 2_500

export interface FaultScheduleOptions {
  readonly settings: FaultSettings
  readonly brokerIds: readonly number[]
  readonly clients: readonly string[]
  readonly durationMs: number
}

const moments: readonly PowerCutTrigger[] = ['ack', 'deletion', 'election', 'join']

export function randomFaultSchedule(random: Random, options: FaultScheduleOptions): FaultSchedule {
  return {
    faults: faultsOf(random.fork('faults'), options),
    // Each kind of trigger gets its own random number generator, derived from the name that is
    // passed to `fork`.
    cuts: moments.flatMap(after => cutsOf(after, random.fork(`cuts after ${after}`), options)),
    clientFaults: clientFaultsOf(random.fork('client faults'), options),
  }
}

function faultsOf(
  random: Random,
  { settings, brokerIds, durationMs }: FaultScheduleOptions,
): Fault[] {
  const { meanFaultMs, maxFaultMs, weights } = settings
  return timesOf(random, meanFaultMs, durationMs).flatMap(atMs => {
    const kind = pickKind(random, weights)
    const fault = {
      atMs,
      victim: random.pick(brokerIds),
      other: random.pick(brokerIds),
      durationMs: randomDurationMs(random, maxFaultMs),
      absenceMs: randomDurationMs(random, maxFaultMs),
      share: random.float(),
    }
    return kind === undefined ? [] : [{ ...fault, kind }]
  })
}

function cutsOf(
  after: PowerCutTrigger,
  random: Random,
  { settings, brokerIds }: FaultScheduleOptions,
): PowerCut[] {
  const probability = settings.cutProbabilities[after]
  if (probability === 0) return []
  const cuts: PowerCut[] = []
  for (let count = 0; count < maxCounts[after];) {
    count += Math.ceil(Math.log(1 - random.float()) / Math.log(1 - probability))
    const victim = random.pick(brokerIds)
    const cut = {
      after,
      count,
      victim: random.chance(0.5) ? undefined : victim,
      delayMs: random.float() ** 4 * maxCutDelaysMs[after],
      absenceMs: randomDurationMs(random, settings.maxFaultMs),
    }
    if (after !== 'join') cuts.push(cut)
    // This power cut hits a broker that is about to join the ISR. Restart that broker almost
    // immediately, so that the cluster does not detect that it was down.
    else {
      const leaderAwayMs = random.float() * maxLeaderIsolationMs
      const isSpared = cut.victim === undefined
      cuts.push({ ...cut, victim, absenceMs: random.float() * 10, leaderAwayMs, isSpared })
    }
  }
  return cuts
}

function clientFaultsOf(random: Random, options: FaultScheduleOptions): ClientFault[] {
  const { settings, brokerIds, clients, durationMs } = options
  const kinds = settings.clientFaults ?? clientFaultKinds
  if (clients.length === 0 || kinds.length === 0) return []
  return timesOf(random, settings.meanClientFaultMs, durationMs).map(atMs => ({
    atMs,
    kind: random.pick(kinds),
    client: random.pick(clients),
    broker: random.pick(brokerIds),
    durationMs: randomDurationMs(random, settings.maxFaultMs),
  }))
}

function timesOf(random: Random, meanMs: number, endMs: number): number[] {
  const times: number[] = []
  for (let atMs = 0; ;) {
    atMs += -Math.log(1 - random.float()) * meanMs
    if (atMs >= endMs) return times
    times.push(atMs)
  }
}

/** A random duration, biased towards short ones. */
function randomDurationMs(random: Random, maxMs: number): number {
  return 100 + random.float() ** 2 * maxMs
}

function pickKind(random: Random, weights: FaultSettings['weights']): FaultKind | undefined {
  const total = faultKinds.reduce((sum, kind) => sum + weights[kind], 0)
  let at = random.float() * total
  for (const kind of faultKinds) {
    at -= weights[kind]
    if (at < 0) return kind
  }
  return undefined
}
