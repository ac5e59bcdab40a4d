// What is done to a cluster and to its clients, and when: drawn before a run begins, so that a run
// can be repeated with any of it left out.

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

export type FaultKind = (typeof faultKinds)[number]

/** Times are in ms, from the moment at which harm begins. */
export interface Fault {
  readonly atMs: number
  readonly kind: FaultKind
  /** Broker ids. */
  readonly victim: number
  readonly other: number
  readonly durationMs: number
  /** How long whoever was killed is gone. */
  readonly absenceMs: number
  /** In [0, 1): how much, whatever that means for the kind. */
  readonly share: number
}

/**
 * `ack`: a client was told that records are safe; `deletion`: that they are gone. `election`: a
 * broker has begun to lead a partition, and may have written what nobody else has. `join`: a leader
 * has proposed that a broker is in sync from now on.
 */
export type Moment = 'ack' | 'deletion' | 'election' | 'join'

/** A power cut at the worst moment. */
export interface Cut {
  readonly after: Moment
  /** How many times that has happened. */
  readonly count: number
  readonly delayMs: number
  /** Undefined: all brokers. Whoever was elected or is to join, if somebody was, else this one. */
  readonly victim: number | undefined
  readonly absenceMs: number
  /**
   * Of a join: for how long the leader is cut off. What it has proposed arrives when the broker
   * may be back, as another one than it has seen (KAFKA-14617).
   */
  readonly leaderAwayMs?: number
  /** Of a join: nobody loses power, so the proposal is good but for what has overtaken it. */
  readonly isSpared?: boolean
}

export const clientFaultKinds = ['cut', 'block', 'isolate', 'clog', 'freeze'] as const

export type ClientFaultKind = (typeof clientFaultKinds)[number]

/** Harm to one client alone. */
export interface ClientFault {
  readonly atMs: number
  readonly kind: ClientFaultKind
  readonly client: string
  readonly broker: number
  readonly durationMs: number
}

export interface Harm {
  readonly faults: readonly Fault[]
  readonly cuts: readonly Cut[]
  readonly clientFaults: readonly ClientFault[]
}

/** How often what happens, and how bad it is. */
export interface HarmSettings {
  /** Mean time between two faults, in ms. */
  readonly meanFaultMs: number
  /** The longest a partition, a freeze or an absence lasts, in ms. */
  readonly maxFaultMs: number
  /** Mean time between two faults that meet one client alone, in ms. */
  readonly meanClientFaultMs: number
  /** What that may be: anything when left out. */
  readonly clientFaults?: readonly ClientFaultKind[]
  readonly weights: { readonly [K in FaultKind]: number }
  /** Of a power cut just after, of all brokers or of one. */
  readonly cutProbabilities: Readonly<Record<Moment, number>>
}

/**
 * Bits flip. Nobody may know for long that a copy is damaged, and until then it is the last one
 * when the others have lost something themselves: so nobody does.
 */
export function withFlips<T extends HarmSettings>(settings: T): T {
  const harmless = { killProcess: 0, cutPower: 0, killAll: 0, failFlush: 0, replaceDisk: 0 }
  return {
    ...settings,
    weights: { ...settings.weights, ...harmless, flipBit: 2 },
    cutProbabilities: { ack: 0, deletion: 0, election: 0, join: 0 },
  }
}

/** What is never quite right, as long as harm is done. */
export interface Conditions {
  /** Of what is sent: it comes later, as TCP sends it again. */
  readonly lossProbability: number
  /** By broker: the mean of what a flush takes beyond its least, in ms. */
  readonly meanExtraFlushMs: readonly number[]
}

/** More than any run has. */
const maxCounts: Record<Moment, number> = {
  ack: 100_000,
  deletion: 1_000,
  election: 1_000,
  join: 1_000,
}
const maxCutDelaysMs: Record<Moment, number> = { ack: 5, deletion: 5, election: 300, join: 5 }
/** Less than the session of a leader, else another one is elected. */
const maxLeaderAwayMs = 2_500

export interface HarmOptions {
  readonly settings: HarmSettings
  readonly brokerIds: readonly number[]
  readonly clients: readonly string[]
  readonly durationMs: number
}

const moments: readonly Moment[] = ['ack', 'deletion', 'election', 'join']

export function harmOf(random: Random, options: HarmOptions): Harm {
  return {
    faults: faultsOf(random.fork('faults'), options),
    cuts: moments.flatMap(after => cutsOf(after, random.fork(`cuts after ${after}`), options)),
    clientFaults: clientFaultsOf(random.fork('client faults'), options),
  }
}

function faultsOf(random: Random, { settings, brokerIds, durationMs }: HarmOptions): Fault[] {
  const { meanFaultMs, maxFaultMs, weights } = settings
  return timesOf(random, meanFaultMs, durationMs).flatMap(atMs => {
    const kind = pickKind(random, weights)
    const fault = {
      atMs,
      victim: random.pick(brokerIds),
      other: random.pick(brokerIds),
      durationMs: spanMs(random, maxFaultMs),
      absenceMs: spanMs(random, maxFaultMs),
      share: random.float(),
    }
    return kind === undefined ? [] : [{ ...fault, kind }]
  })
}

function cutsOf(after: Moment, random: Random, { settings, brokerIds }: HarmOptions): Cut[] {
  const probability = settings.cutProbabilities[after]
  if (probability === 0) return []
  const cuts: Cut[] = []
  for (let count = 0; count < maxCounts[after]; ) {
    count += Math.ceil(Math.log(1 - random.float()) / Math.log(1 - probability))
    const victim = random.pick(brokerIds)
    const cut = {
      after,
      count,
      victim: random.chance(0.5) ? undefined : victim,
      delayMs: random.float() ** 4 * maxCutDelaysMs[after],
      absenceMs: spanMs(random, settings.maxFaultMs),
    }
    if (after !== 'join') cuts.push(cut)
    // Back at once: who is away for long is seen to be away.
    else {
      const leaderAwayMs = random.float() * maxLeaderAwayMs
      const isSpared = cut.victim === undefined
      cuts.push({ ...cut, victim, absenceMs: random.float() * 10, leaderAwayMs, isSpared })
    }
  }
  return cuts
}

function clientFaultsOf(random: Random, options: HarmOptions): ClientFault[] {
  const { settings, brokerIds, clients, durationMs } = options
  const kinds = settings.clientFaults ?? clientFaultKinds
  if (clients.length === 0 || kinds.length === 0) return []
  return timesOf(random, settings.meanClientFaultMs, durationMs).map(atMs => ({
    atMs,
    kind: random.pick(kinds),
    client: random.pick(clients),
    broker: random.pick(brokerIds),
    durationMs: spanMs(random, settings.maxFaultMs),
  }))
}

function timesOf(random: Random, meanMs: number, endMs: number): number[] {
  const times: number[] = []
  for (let atMs = 0; ; ) {
    atMs += -Math.log(1 - random.float()) * meanMs
    if (atMs >= endMs) return times
    times.push(atMs)
  }
}

/** Mostly short. */
function spanMs(random: Random, maxMs: number): number {
  return 100 + random.float() ** 2 * maxMs
}

function pickKind(random: Random, weights: HarmSettings['weights']): FaultKind | undefined {
  const total = faultKinds.reduce((sum, kind) => sum + weights[kind], 0)
  let at = random.float() * total
  for (const kind of faultKinds) {
    at -= weights[kind]
    if (at < 0) return kind
  }
  return undefined
}
