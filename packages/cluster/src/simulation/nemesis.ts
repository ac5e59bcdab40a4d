// Does harm to brokers, as it was planned, until it is told to stop; then everything is as it was.

import type { Conditions, Cut, Fault, Harm, Moment } from './faults.ts'
import type { SimCluster } from './sim-cluster.ts'

/** How far a wall clock is put off at most, in ms. */
const maxSkewMs = 50 * 60_000
/** What others leave of a disk that they fill, at most: some of what a broker is content with. */
const maxFreeBytes = 80_000_000
/** A broker that stops cleanly waits so long for others to take over. */
const handOverMs = 5_000
/** In one broker at a time. */
const maxFlips = 3
/** Of clean stops that wait for nobody. */
const hurriedShare = 0.3
/** Flushes of a disk to which nothing is done, in ms. */
const quickFlush = { meanExtraFlushMs: 0.5 }
/** Others have replaced whoever is not heard of for so long. */
const replacedAfterMs = 4_000

export class Nemesis {
  readonly #cluster: SimCluster
  readonly #conditions: Conditions
  readonly #harm: Harm
  readonly #counts: Record<Moment, number> = { ack: 0, deletion: 0, election: 0, join: 0 }
  #isStopped = true
  /** Whose disk has lost bits. */
  #rotten: number | undefined

  constructor(cluster: SimCluster, conditions: Conditions, harm: Harm) {
    this.#cluster = cluster
    this.#conditions = conditions
    this.#harm = harm
  }

  start(): void {
    this.#isStopped = false
    const { world, brokerIds } = this.#cluster
    const { lossProbability, meanExtraFlushMs } = this.#conditions
    world.network.setAllLinks({ lossProbability })
    brokerIds.forEach((id, i) => {
      this.#cluster.node(id).disk.set({ meanExtraFlushMs: meanExtraFlushMs[i] ?? 0.5 })
    })
    for (const fault of this.#harm.faults) this.#later(fault.atMs, () => this.#doHarm(fault))
  }

  /** No more faults; network, disks and clocks are whole; every broker that is down starts. */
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

  /** A moment has come at which a power cut hurts; `broker`: who was elected, or is to join. */
  reached(moment: Moment, broker?: number, leader?: number): void {
    if (this.#isStopped) return
    this.#counts[moment] += 1
    for (const cut of this.#harm.cuts) {
      if (cut.after !== moment || cut.count !== this.#counts[moment]) continue
      if (leader !== undefined) this.#holdUp(leader, cut.leaderAwayMs ?? 0)
      if (cut.isSpared === true) continue
      this.#cutLater(cut, cut.victim === undefined ? undefined : (broker ?? cut.victim))
    }
  }

  /** What it was saying is lost, what it says now takes so long; and so does what it hears. */
  #holdUp(brokerId: number, durationMs: number): void {
    const { network } = this.#cluster.world
    const name = `broker-${brokerId}`
    for (const other of this.#others(brokerId)) {
      network.cut(name, other)
      network.clog(name, other, durationMs)
      network.clog(other, name, durationMs)
    }
  }

  #cutLater({ after, delayMs, absenceMs }: Cut, victim: number | undefined): void {
    this.#later(delayMs, () => {
      this.#note('cut', `${victim ?? 'all'} after ${after}`)
      const victims = victim === undefined ? this.#cluster.brokerIds : [victim]
      for (const id of victims) this.#crash(id, 'power', absenceMs)
    })
  }

  #doHarm(fault: Fault): void {
    const { kind, victim, other, durationMs, absenceMs, share } = fault
    const { world, brokerIds } = this.#cluster
    const { network } = world
    const [a, b] = [`broker-${victim}`, `broker-${other}`]
    const node = this.#cluster.node(victim)
    this.#note(kind, `${victim} ${other}`)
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
        this.#restart(victim, share < hurriedShare ? 0 : handOverMs, absenceMs)
        break
      case 'isolate':
        this.#partition([[a], this.#others(victim)], durationMs)
        break
      case 'lagBehind':
        // Who comes back tells that it is there before it has written down who has replaced it.
        this.#partition([[a], this.#others(victim)], replacedAfterMs)
        this.#later(replacedAfterMs, () => node.disk.stall(durationMs / 4))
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
   * Only one copy may be damaged: nobody knows until it is read. What a broker has in memory is not
   * read, so it starts anew.
   */
  #flipBits(victim: number, count: number, absenceMs: number): void {
    if (!this.#cluster.isRedundant()) return
    this.#rotten ??= victim
    const { disk } = this.#cluster.node(this.#rotten)
    this.#restart(this.#rotten, handOverMs, absenceMs, () => {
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

  /** As an operator does it. */
  #restart(brokerId: number, waitMs: number, absenceMs: number, whenStopped?: () => void): void {
    void this.#cluster.stop(brokerId, waitMs).then(hasStopped => {
      if (!hasStopped) return
      whenStopped?.()
      // Also when all has healed meanwhile: a clean stop may end after that.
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

  #note(kind: string, detail: string): void {
    const { world } = this.#cluster
    world.trace.event(world.scheduler.nowMs, 'nemesis', kind, detail)
  }
}
