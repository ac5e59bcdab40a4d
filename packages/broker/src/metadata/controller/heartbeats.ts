// Broker sessions: the time of each unfenced broker's last heartbeat. Kept only in the active
// controller's memory; after a failover, every broker gets a full session timeout to find the new
// controller.

import type { ClusterImage } from '../image/cluster.ts'
import type { HandOver, Intent } from './types.ts'

interface Session {
  readonly brokerEpoch: number
  contactMs: number
  /**
   * The highest metadata offset that the broker reported as applied; -1 before its first report.
   */
  metadataOffset: number
  /**
   * Offset at which the broker's controlled shutdown began; undefined if it is not shutting down.
   */
  shutdownOffset: number | undefined
  /**
   * The offset of the latest metadata record that fenced the broker or took a leadership away from
   * it. The value is -1 if there has been no such record during this session.
   */
  lossOffset: number
  /** When the broker began to report a full disk; undefined if it has free space. */
  cordonedSinceMs: number | undefined
  /** Whether the broker has been removed from ISRs (where possible) since its disk filled up. */
  isCordonApplied: boolean
  /** Undefined until the first heartbeat. */
  intent: Intent | undefined
  /** The autopilot's answer to `intent`. */
  handOver: HandOver
  /** See `HeartbeatRequest.isFinishing`. */
  isFinishing: boolean
  /** Whether the broker's process has exited or is about to. */
  hasEnded: boolean
}

/** Sessions by broker id. Times are monotonic. */
export class BrokerHeartbeats {
  readonly #sessionTimeoutMs: number
  readonly #sessions = new Map<number, Session>()
  #checkedMs: number
  #version = 0

  constructor(sessionTimeoutMs: number, nowMs: number) {
    this.#sessionTimeoutMs = sessionTimeoutMs
    this.#checkedMs = nowMs
  }

  /** Increases when a session changes in a way that matters to the autopilot. */
  get version(): number {
    return this.#version
  }

  /**
   * Renews the broker's session. If `brokerEpoch` differs from the epoch of the existing session,
   * starts a new session instead.
   */
  touch(brokerId: number, brokerEpoch: number, metadataOffset: number, nowMs: number): void {
    const session = this.#sessions.get(brokerId)
    if (session !== undefined && session.brokerEpoch === brokerEpoch) {
      session.contactMs = nowMs
      session.metadataOffset = Math.max(session.metadataOffset, metadataOffset)
      return
    }
    this.#sessions.set(brokerId, {
      brokerEpoch,
      contactMs: nowMs,
      metadataOffset,
      shutdownOffset: undefined,
      lossOffset: -1,
      cordonedSinceMs: undefined,
      isCordonApplied: false,
      intent: undefined,
      handOver: 'waiting',
      isFinishing: false,
      hasEnded: false,
    })
  }

  /** Stores what the broker's latest heartbeat says about its future. */
  intends(brokerId: number, intent: Intent, wantShutDown: boolean): void {
    const session = this.#sessions.get(brokerId)
    if (session === undefined) return
    const isReleased = intent === 'stop' && session.intent === 'stop' && session.handOver === 'done'
    const hasEnded = wantShutDown || isReleased
    if (session.intent !== intent || session.hasEnded !== hasEnded) this.#version += 1
    if (session.intent !== intent) session.handOver = 'waiting'
    session.intent = intent
    session.hasEnded = hasEnded
  }

  intent(brokerId: number): Intent | undefined {
    return this.#sessions.get(brokerId)?.intent
  }

  finishing(brokerId: number, isFinishing: boolean): void {
    const session = this.#sessions.get(brokerId)
    if (session === undefined || session.isFinishing === isFinishing) return
    session.isFinishing = isFinishing
    this.#version += 1
  }

  isFinishing(brokerId: number): boolean {
    return this.#sessions.get(brokerId)?.isFinishing === true
  }

  answer(brokerId: number, handOver: HandOver): void {
    const session = this.#sessions.get(brokerId)
    if (session !== undefined) session.handOver = handOver
  }

  handOver(brokerId: number): HandOver {
    return this.#sessions.get(brokerId)?.handOver ?? 'waiting'
  }

  /** Notes that the process with this epoch has exited. */
  ended(brokerId: number, brokerEpoch: number): void {
    const session = this.#sessions.get(brokerId)
    if (session?.brokerEpoch !== brokerEpoch || session.hasEnded) return
    session.hasEnded = true
    this.#version += 1
  }

  hasEnded(brokerId: number): boolean {
    return this.#sessions.get(brokerId)?.hasEnded === true
  }

  /**
   * Stores whether the broker reports a full disk. A broker with a full disk is called cordoned,
   * and the controller moves load off it.
   */
  cordoned(brokerId: number, isCordoned: boolean, nowMs: number): void {
    const session = this.#sessions.get(brokerId)
    if (session === undefined) return
    if (isCordoned !== (session.cordonedSinceMs !== undefined)) this.#version += 1
    session.cordonedSinceMs = isCordoned ? (session.cordonedSinceMs ?? nowMs) : undefined
    if (!isCordoned) session.isCordonApplied = false
  }

  /**
   * Notes that the controller has reacted to the broker's full disk. Returns true the first time,
   * and false on later calls until the disk has been freed and has filled up again.
   */
  markCordonApplied(brokerId: number): boolean {
    const session = this.#sessions.get(brokerId)
    if (session === undefined || session.isCordonApplied) return false
    session.isCordonApplied = true
    return true
  }

  /**
   * Whether the broker reports a full disk. If `sinceMs` is given, the disk must have been full
   * since that time or longer.
   */
  isCordoned(brokerId: number, sinceMs = Number.POSITIVE_INFINITY): boolean {
    const since = this.#sessions.get(brokerId)?.cordonedSinceMs
    return since !== undefined && since <= sinceMs
  }

  /** Remembers the offset in the metadata log at which the broker's controlled shutdown began. */
  shuttingDown(brokerId: number, offset: number): void {
    const session = this.#sessions.get(brokerId)
    if (session !== undefined) session.shutdownOffset ??= offset
  }

  /** Offset at which the controlled shutdown began; undefined if unknown. */
  shutdownOffset(brokerId: number): number | undefined {
    return this.#sessions.get(brokerId)?.shutdownOffset
  }

  /** Call when the broker was fenced or lost a partition leadership at `offset`. */
  recordLeadershipLoss(brokerId: number, offset: number): void {
    const session = this.#sessions.get(brokerId)
    if (session !== undefined) session.lossOffset = offset
  }

  /**
   * Returns the offset of the latest metadata record that fenced the broker or took a leadership
   * from it. Returns -1 if the broker's current session has had no such record. A newly elected
   * controller does not know the exact offset, so its result may be too high.
   */
  lossOffset(brokerId: number): number {
    return this.#sessions.get(brokerId)?.lossOffset ?? -1
  }

  forget(brokerId: number): void {
    this.#sessions.delete(brokerId)
  }

  /** Whether the broker with this epoch has made contact within the session timeout. */
  isAlive(brokerId: number, brokerEpoch: number, nowMs: number): boolean {
    const session = this.#sessions.get(brokerId)
    if (session === undefined || session.brokerEpoch !== brokerEpoch) return false
    return nowMs - session.contactMs < this.#sessionTimeoutMs
  }

  /** The lowest metadata offset applied by any active broker; Infinity if none is active. */
  lowestActiveOffset(cluster: ClusterImage): number {
    let lowest = Number.POSITIVE_INFINITY
    for (const id of cluster.brokers.keys()) {
      if (!cluster.isActive(id)) continue
      lowest = Math.min(lowest, this.#sessions.get(id)?.metadataOffset ?? -1)
    }
    return lowest
  }

  /** When to call `expired` next; undefined if no broker is unfenced. */
  nextDeadlineMs(cluster: ClusterImage): number | undefined {
    let earliest: number | undefined
    for (const [id, session] of this.#sessions) {
      if (!cluster.isUnfenced(id)) continue
      const deadlineMs = session.contactMs + this.#sessionTimeoutMs
      if (earliest === undefined || deadlineMs < earliest) earliest = deadlineMs
    }
    if (earliest === undefined) return undefined
    return Math.min(earliest, this.#checkedMs + this.#sessionTimeoutMs / 4)
  }

  /**
   * Returns the sorted ids of the unfenced brokers whose session has expired.
   *
   * The caller must call this method at least every quarter of the session timeout, as
   * `nextDeadlineMs` specifies. If a call comes much later, this process must have been stalled,
   * and heartbeats may still be waiting unread. All sessions are then extended by the length of the
   * stall.
   */
  expired(cluster: ClusterImage, nowMs: number): number[] {
    const pauseMs = nowMs - this.#checkedMs
    this.#checkedMs = nowMs
    if (pauseMs > this.#sessionTimeoutMs / 2) {
      for (const session of this.#sessions.values()) {
        session.contactMs = Math.min(session.contactMs + pauseMs, nowMs)
      }
    }
    const ids: number[] = []
    for (const [id, { contactMs }] of this.#sessions) {
      if (cluster.isUnfenced(id) && nowMs - contactMs >= this.#sessionTimeoutMs) ids.push(id)
    }
    return ids.sort((a, b) => a - b)
  }
}
