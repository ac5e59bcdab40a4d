// The autopilot's view of the brokers: who serves, who wants to go, and for how long.

import type { AutopilotConfig } from '../../config/autopilot-config.ts'
import type { ControllerState } from '../controller/state.ts'
import type { Intent } from '../controller/types.ts'
import { type Demotion, storedDemotions } from '../image/demotions.ts'
import { isFsync } from './stored.ts'

/**
 * How long a broker must serve before it takes work from a healthy one, and how long a silent
 * broker gets to come back before a standby takes its place, in ms. It covers a long pause of the
 * process, and a broker that crashes soon after each start.
 */
export const settleMs = 10_000

export interface Member {
  readonly id: number
  readonly zone: string | undefined
  /** From its latest heartbeat to this controller; `stay` if there was none. */
  readonly intent: Intent
  /** Registered, unfenced and not shutting down. */
  readonly isActive: boolean
  /** Active for `settleMs`. */
  readonly isSettled: boolean
  /** Not active, and either known to have stopped or silent for `settleMs`. */
  readonly isAbsent: boolean
  /** Not active for less than `settleMs`, in which a broker that has crashed is restarted. */
  readonly mayReturnSoon: boolean
  /** Not active for klamm.autopilot.replace.after.ms. */
  readonly isExpired: boolean
  /** Whether its process has exited or is about to. */
  readonly hasEnded: boolean
  /** Whether its disk is too full to take records. */
  readonly isFull: boolean
  /** Present while it is demoted, and for some time after its return. */
  readonly demotion?: Demotion | undefined
  /** Whether it has kept all that it has acknowledged, also through a crash. */
  readonly isDurable: boolean
}

/** The members by id, in ascending order. */
export type Members = ReadonlyMap<number, Member>

/** Whether the broker serves and means to go on. */
export function stays(member: Member | undefined): boolean {
  return member?.isActive === true && member.intent === 'stay'
}

/** Whether the broker can be given replicas. */
export function isFit(member: Member | undefined): boolean {
  if (member === undefined || !stays(member) || member.isFull) return false
  const { demotion } = member
  return demotion === undefined || demotion.hasReturned === true || demotion.mayBeInSync === true
}

/** Whether the broker has been demoted for so long that a standby should take its place. */
export function staysSlow({ demotion }: Member): boolean {
  return demotion?.isLasting === true && demotion.hasReturned !== true
}

/** Whether the cluster should do without the broker even if no other takes its place. */
export function isGone(member: Member | undefined): boolean {
  return member === undefined || member.intent === 'leave' || member.isExpired
}

/** Whether a standby should take the broker's place. */
export function isGoing(member: Member | undefined): boolean {
  return isGone(member) || member?.intent === 'stop' || member?.isAbsent === true
}

/**
 * Measures presence and absence on the monotonic clock of one controller. A new controller starts
 * from zero, so it can act late, but never early (PILOT-4).
 */
export class Attendance {
  /** By broker: whether it is active, and since when. */
  #since = new Map<number, { readonly isActive: boolean; readonly atMs: number }>()
  #nextChangeMs: number | undefined

  /** When the result of `members` may next change by the passing of time alone. */
  get nextChangeMs(): number | undefined {
    return this.#nextChangeMs
  }

  /** The registered brokers, and the voters, which may never have registered. */
  members(
    { image, heartbeats }: ControllerState,
    voterIds: readonly number[],
    { replaceAfterMs }: AutopilotConfig,
    nowMs: number,
  ): Members {
    const { cluster } = image
    const before = this.#since
    this.#since = new Map()
    this.#nextChangeMs = undefined
    const hasPassed = (atMs: number): boolean => {
      if (atMs > nowMs) this.#nextChangeMs = Math.min(atMs, this.#nextChangeMs ?? atMs)
      return atMs <= nowMs
    }
    const ids = [...new Set([...cluster.brokers.keys(), ...voterIds])].sort((a, b) => a - b)
    const members = new Map<number, Member>()
    for (const id of ids) {
      const broker = cluster.broker(id)
      const isActive = cluster.isActive(id)
      const known = before.get(id)
      const atMs = known?.isActive === isActive ? known.atMs : nowMs
      this.#since.set(id, { isActive, atMs })
      const hasEnded = heartbeats.hasEnded(id)
      const hasLasted = hasPassed(atMs + settleMs)
      const isExpired = !isActive && hasPassed(atMs + replaceAfterMs)
      members.set(id, {
        id,
        zone: broker?.zone,
        intent: heartbeats.intent(id) ?? 'stay',
        isActive,
        isSettled: isActive && hasLasted,
        isAbsent: !isActive && (hasEnded || hasLasted || isExpired),
        mayReturnSoon: !isActive && !hasLasted && !isExpired,
        isExpired,
        hasEnded,
        isFull: heartbeats.isCordoned(id),
        demotion: storedDemotions(image).find(({ brokerId }) => brokerId === id),
        isDurable: broker?.features.some(isFsync) ?? false,
      })
    }
    return members
  }
}

/** How many of `others` are in the zone of `member`. */
export function countInZone(member: Member, others: readonly (Member | undefined)[]): number {
  return others.filter(other => other !== member && other?.zone === member.zone).length
}

/** The item whose keys are lowest, compared from left to right; the first of equals. */
export function lowest<T>(
  items: Iterable<T>,
  keysOf: (item: T) => readonly (number | boolean)[],
): T | undefined {
  let best: { readonly item: T; readonly keys: readonly (number | boolean)[] } | undefined
  for (const item of items) {
    const keys = keysOf(item)
    const rival = best?.keys
    const place = keys.findIndex((key, i) => key !== rival?.[i])
    if (best === undefined || Number(keys[place]) < Number(rival?.[place])) best = { item, keys }
  }
  return best?.item
}
