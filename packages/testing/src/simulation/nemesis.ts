// Injects the scheduled faults into brokers until `heal` is called, which undoes them all.

import type { Conditions, Fault, FaultSchedule, PowerCut, PowerCutTrigger } from './faults.ts'
import type { SimCluster } from './sim-cluster.ts'

/** The maximum wall clock skew, in ms. */
export const maxSkewMs = 50 * 60_000
/** The maximum free disk space that a `fillDisk` fault leaves, in bytes. */
const maxFreeBytes = 80_000_000
/** How long a graceful shutdown waits for leadership transfers, in ms. */
const transferTimeoutMs = 5_000
/** The maximum number of bits that one fault flips. */
const maxFlips = 3
/** The fraction of graceful shutdowns that do not wait for leadership transfers. */
const immediateShutdownShare = 0.3
/** The flush latency of a healthy disk. */
const quickFlush = { meanExtraFlushMs: 0.5 }
/** After a broker has been unreachable for this many ms, its partitions have new leaders. */
const leaderFailoverMs = 4_000

type Victims = Pick<
  SimCluster,
  'world' | 'brokerIds' | 'node' | 'start' | 'stop' | 'crash' | 'replaceDisk' | 'isRedundant'
>

export class Nemesis {
  readonly #cluster: Victims
  readonly #conditions: Conditions
  readonly #schedule: FaultSchedule
  readonly #counts: Record<PowerCutTrigger, number> = { ack: 0, deletion: 0, election: 0, join: 0 }
  #isStopped = true
  /** The only broker whose disk gets bit flips. */
  #bitFlipBroker: number | undefined

  constructor(cluster: Victims, conditions: Conditions, schedule: FaultSchedule) {
    this.#cluster = cluster
    this.#conditions = conditions
    this.#schedule = schedule
  }

  /** `admits` can veto each fault when it is due. */
  start(admits?: (index: number, fault: Fault) => boolean | undefined): void {
    this.#isStopped = false
    const { world, brokerIds } = this.#cluster
    const { lossProbability, meanExtraFlushMs } = this.#conditions
    world.network.setAllLinks({ lossProbability })
    brokerIds.forEach((id, i) => {
      this.#cluster.node(id).disk.set({ meanExtraFlushMs: meanExtraFlushMs[i] ?? 0.5 })
    })
    for (const [i, fault] of this.#schedule.faults.entries())
      this.#later(fault.atMs, () => admits?.(i, fault) !== false && this.#inject(fault))
  }

  /** Stops injecting faults, restores network, disks and clocks, and starts all stopped brokers. */
  heal(): void {
    this.#isStopped = true
    const { world, brokerIds } = this.#cluster
    world.network.heal()
    world.network.setAllLinks({ lossProbability: 0 })
    for (const id of brokerIds) {
      const node = this.#cluster.node(id)
      node.disk.set(quickFlush)
      node.disk.failFlushes(0)
      node.disk.fillUpTo(Number.POSITIVE_INFINITY)
      node.setWallOffset(0)
      node.wake()
      this.#startIfDown(id)
    }
  }

  /**
   * Counts an event, and injects any power cut that is scheduled to follow the event.
   * - For an 'election' event, `broker` is the winner, and `leader` is not passed.
   * - For a 'join' event, `leader` has asked the controller to add `broker` to the ISR.
   */
  onTriggerEvent(moment: PowerCutTrigger, broker?: number, leader?: number): void {
    if (this.#isStopped) return
    this.#counts[moment] += 1
    for (const cut of this.#schedule.cuts) {
      if (cut.after !== moment || cut.count !== this.#counts[moment]) continue
      if (leader !== undefined) this.#delayPeerTraffic(leader, cut.leaderAwayMs ?? 0)
      if (cut.isSpared === true) continue
      this.#cutLater(cut, cut.victim === undefined ? undefined : (broker ?? cut.victim))
    }
  }

  /** Drops the broker's in-flight peer traffic and delays new traffic in both directions. */
  #delayPeerTraffic(brokerId: number, durationMs: number): void {
    const { network } = this.#cluster.world
    const name = `broker-${brokerId}`
    for (const other of this.#others(brokerId)) {
      network.cut(name, other)
      network.clog(name, other, durationMs)
      network.clog(other, name, durationMs)
    }
  }

  #cutLater({ after, delayMs, absenceMs }: PowerCut, victim: number | undefined): void {
    this.#later(delayMs, () => {
      const target = victim === undefined ? 'all brokers' : `broker ${victim}`
      this.#trace('cut', `power to ${target}, triggered by an event of kind '${after}'`)
      const victims = victim === undefined ? this.#cluster.brokerIds : [victim]
      for (const id of victims) this.#crash(id, 'power', absenceMs)
    })
  }

  #inject(fault: Fault): void {
    const { kind, victim, other, durationMs, absenceMs, share } = fault
    const { world, brokerIds } = this.#cluster
    const { network } = world
    const [a, b] = [`broker-${victim}`, `broker-${other}`]
    const node = this.#cluster.node(victim)
    this.#trace(kind, `${victim} ${other}`)
    switch (kind) {
      case 'killProcess':
        this.#crash(victim, 'process', absenceMs)
        break
      case 'cutPower':
        this.#crash(victim, 'power', absenceMs)
        break
      case 'killAll':
        for (const id of brokerIds) this.#crash(id, 'power', absenceMs)
        break
      case 'restart':
        this.#restart(victim, share < immediateShutdownShare ? 0 : transferTimeoutMs, absenceMs)
        break
      case 'isolate':
        this.#partition([[a], this.#others(victim)], durationMs)
        break
      case 'lagBehind':
        // Isolate the broker until its partitions have new leaders. Then stall its disk just as it
        // reconnects. The broker is then reachable, but cannot yet persist the leader changes.
        this.#partition([[a], this.#others(victim)], leaderFailoverMs)
        this.#later(leaderFailoverMs, () => node.disk.stall(durationMs / 4))
        break
      case 'split':
        this.#partition(
          brokerIds.map(id => [`broker-${id}`]),
          durationMs,
        )
        break
      case 'blockOneWay':
        network.block(a, b)
        this.#later(durationMs, () => network.unblock(a, b))
        break
      case 'clog':
        network.clog(a, b, durationMs)
        break
      case 'cutConnection':
        network.cut(a, b)
        break
      case 'freeze':
        node.freeze(durationMs)
        break
      case 'slowDisk':
        node.disk.stall(durationMs / 4)
        break
      case 'failFlush':
        node.disk.failFlushes(1)
        break
      case 'fillDisk':
        node.disk.fillUpTo(share < 0.5 ? 0 : share * maxFreeBytes)
        this.#later(durationMs, () => node.disk.fillUpTo(Number.POSITIVE_INFINITY))
        break
      case 'replaceDisk':
        this.#replaceDisk(victim, absenceMs)
        break
      case 'flipBit':
        this.#flipBits(victim, 1 + Math.floor(share * maxFlips), absenceMs)
        break
      case 'skewClock':
        node.setWallOffset((share * 2 - 1) * maxSkewMs)
        this.#later(durationMs, () => node.setWallOffset(0))
        break
    }
  }

  #replaceDisk(victim: number, absenceMs: number): void {
    if (!this.#cluster.isRedundant()) return
    this.#cluster.replaceDisk(victim)
    this.#later(absenceMs, () => this.#startIfDown(victim))
  }

  /**
   * Flips bits on the disk of one broker, the same one for the whole run. Corruption is detected
   * only when the data is read, so corrupting several brokers could leave no intact replica. The
   * broker is restarted, since it would otherwise serve the data from memory.
   */
  #flipBits(victim: number, count: number, absenceMs: number): void {
    if (!this.#cluster.isRedundant()) return
    this.#bitFlipBroker ??= victim
    const { disk } = this.#cluster.node(this.#bitFlipBroker)
    this.#restart(this.#bitFlipBroker, transferTimeoutMs, absenceMs, () => {
      const segments = disk.names.filter(name => name.startsWith('segment-'))
      if (segments.length === 0) return
      for (let i = 0; i < count; i++) disk.flipBit(disk.random.pick(segments))
    })
  }

  #crash(brokerId: number, kind: 'process' | 'power', absenceMs: number): void {
    if (!this.#cluster.node(brokerId).isUp) return
    this.#cluster.crash(brokerId, kind)
    this.#later(absenceMs, () => this.#startIfDown(brokerId))
  }

  /** A graceful shutdown followed by a start. */
  #restart(brokerId: number, waitMs: number, absenceMs: number, whenStopped?: () => void): void {
    void this.#cluster.stop(brokerId, waitMs).then(hasStopped => {
      if (!hasStopped) return
      whenStopped?.()
      // Fault injection may have ended while the broker was shutting down. `#later` does nothing
      // after that point, so start the broker right away.
      if (this.#isStopped) this.#startIfDown(brokerId)
      else this.#later(absenceMs, () => this.#startIfDown(brokerId))
    })
  }

  #startIfDown(brokerId: number): void {
    if (!this.#cluster.node(brokerId).isUp) this.#cluster.start(brokerId)
  }

  #partition(groups: readonly (readonly string[])[], durationMs: number): void {
    const { network } = this.#cluster.world
    network.partition(groups)
    this.#later(durationMs, () => network.heal())
  }

  #later(delayMs: number, run: () => void): void {
    this.#cluster.world.scheduler.after(delayMs, () => {
      if (!this.#isStopped) run()
    })
  }

  #others(brokerId: number): string[] {
    return this.#cluster.brokerIds.filter(id => id !== brokerId).map(id => `broker-${id}`)
  }

  #trace(kind: string, detail: string): void {
    const { world } = this.#cluster
    world.trace.event(world.scheduler.nowMs, 'nemesis', kind, detail)
  }
}
