// Fault injection: lets a program test how it handles failures of its cluster.

import { type Clock, ConfigError, checkOptions } from '@klamm/base/env'
import type { Admin } from '@klamm/client'
import { checkBrokerId, checkedOptions, checkText } from './checks.ts'
import { type BrokerDisks, corruptDisk, type DiskCorruption } from './corrupt-disk.ts'
import { checkExpiry, expireMember, type MemberExpiry } from './expire-member.ts'
import type { FaultQuestion, NodeFaultList } from './fault.ts'
import { faultListOf } from './fault-list.ts'
import { type Fault, InjectedFault } from './injected-fault.ts'
import { moveCoordinator, moveLeader } from './moves.ts'
import { checkedRule, checkedRuleOf } from './rule-checks.ts'
import type {
  AnswerFault,
  CutClientsFault,
  FaultOptions,
  FaultRule,
  HoldFault,
  LimitVersionsFault,
  LinkFaultOptions,
  LogRequestsOptions,
} from './rules.ts'

/** The most faults at a time. Every change sends all of them to the brokers. */
const maxFaults = 10_000

interface FaultsOptions {
  /** Real time, for timeouts. */
  readonly clock: Clock
  /** The clock on which the lifetimes of faults pass. */
  readonly brokersClock: () => Clock
  /** Creates an admin client for the cluster; the caller closes it. */
  readonly admin: () => Admin
  readonly brokerIds: () => readonly number[]
  /** The id that the next added broker gets. Faults can be set for a broker before it is added. */
  readonly nextBrokerId: () => number
  /** False for a broker that is stopped, killed or paused. */
  readonly isRunning: (brokerId: number) => boolean
  /** Whether the brokers run on the caller's thread. */
  readonly isInline?: () => boolean
  /** Undefined if the brokers' data is out of reach. */
  readonly disks?: BrokerDisks
  /** Undefined if the brokers have no ports. */
  readonly restartOnNewPorts?: (brokerIds: readonly number[]) => Promise<void>
  /** Resolves once the broker has applied the faults, or immediately if it is not running. */
  readonly apply: (brokerId: number, faults: NodeFaultList) => Promise<void>
}

interface LeaderMove {
  readonly topic: string
  /** Default: 0. */
  readonly partition?: number | undefined
  /** The id of the target broker. */
  readonly to: number
}

interface CoordinatorMove {
  readonly groupId: string
  readonly to: number
}

/** Injects faults into a cluster's requests, connections, network links, disks and CPUs. */
export class Faults {
  readonly #options: FaultsOptions
  /** By id, oldest first. */
  readonly #faults = new Map<number, InjectedFault>()
  /** The ids of the brokers that `changeAddress` is restarting. */
  readonly #moving = new Set<number>()
  #lastId = 0
  #isClosed = false

  constructor(options: FaultsOptions) {
    this.#options = options
  }

  /** @internal */
  get areAny(): boolean {
    return this.#faults.size > 0
  }

  /**
   * Injects a fault into the client requests of one Kafka API: the broker returns an error, delays
   * its response, or closes the connection so that the request or its response is lost. Resolves
   * once the fault is active. Throws ConfigError for invalid options.
   */
  async answer(fault: AnswerFault): Promise<Fault> {
    return await this.#add(checkedRuleOf('answer', fault))
  }

  /**
   * Holds the matching requests, or their responses, until `release()`. `hit()` resolves when one
   * is held. A held request also delays the later requests of its connection, and is dropped if its
   * client disconnects.
   */
  async hold(fault: HoldFault): Promise<Fault> {
    return await this.#add(checkedRuleOf('hold', fault))
  }

  /** Cuts one client or all off from one broker or all, including in-process clients. */
  async cutClients(fault: CutClientsFault = {}): Promise<Fault> {
    return await this.#add(checkedRuleOf('cutClients', fault))
  }

  /**
   * Makes brokers advertise only the older versions of an API. A request of a newer version closes
   * its connection, so that the client negotiates again.
   */
  async limitVersions(fault: LimitVersionsFault): Promise<Fault> {
    return await this.#add(checkedRuleOf('limitVersions', fault))
  }

  /** Records the matching client requests in the result's `requests`, and changes nothing. */
  async logRequests(options: LogRequestsOptions = {}): Promise<Fault> {
    return await this.#add(checkedRuleOf('logRequests', options))
  }

  /**
   * Partitions a broker from the other brokers, in both directions. Clients can still reach it.
   * Data in flight is delivered when the fault is healed.
   */
  async isolate(brokerId: number): Promise<Fault> {
    return await this.#add(checkedRuleOf('isolate', { brokerId }))
  }

  /** Like `isolate`, but only between two brokers. Both still reach the other brokers. */
  async cutLink(
    link: { readonly brokerId: number; readonly peerId: number } & FaultOptions,
  ): Promise<Fault> {
    return await this.#add(checkedRuleOf('cutLink', link))
  }

  /** Adds latency to inter-broker traffic, in ms each way, for one link, one broker or all. */
  async slow(link: { readonly delayMs: number } & LinkFaultOptions): Promise<Fault> {
    return await this.#add(checkedRuleOf('slow', link))
  }

  /**
   * Simulates packet loss between brokers, for one broker or all. A `share` of 0.1 drops every
   * tenth packet. As with TCP, a lost packet is retransmitted and delays all data behind it.
   */
  async drop(link: { readonly share: number } & LinkFaultOptions): Promise<Fault> {
    return await this.#add(checkedRuleOf('drop', link))
  }

  /** Simulates a completely full disk on one broker or all. */
  async fillDisk(disk: FaultOptions = {}): Promise<Fault> {
    return await this.#add(checkedRuleOf('fillDisk', disk))
  }

  /**
   * Makes every write to the disk of one broker or all take `delayMs`, at any durability.
   * `readDelayMs` slows replays, and then `delayMs` may be 0. It delays each load of up to 64
   * batches and 1 MiB, less with a small `memory`. The disk has no page cache meanwhile, so only
   * consumers that keep up with a partition are spared.
   */
  async slowDisk(
    disk: { readonly delayMs: number; readonly readDelayMs?: number | undefined } & FaultOptions,
  ): Promise<Fault> {
    return await this.#add(checkedRuleOf('slowDisk', disk))
  }

  /** No write to the disk of one broker or all completes until the fault is healed. */
  async hangDisk(disk: FaultOptions = {}): Promise<Fault> {
    return await this.#add(checkedRuleOf('hangDisk', disk))
  }

  /**
   * Throttles one broker or all, like a container's CPU limit: with a `share` of 0.2, a broker runs
   * for 20 ms in every 100. Throws ConfigError in inline mode.
   */
  async limitCpu(limit: { readonly share: number } & FaultOptions): Promise<Fault> {
    return await this.#add(checkedRuleOf('limitCpu', limit))
  }

  /** Injects a fault of any kind that is given as data. Throws ConfigError if it is invalid. */
  async add(rule: FaultRule): Promise<Fault> {
    return await this.#add(checkedRule(rule))
  }

  /** The faults that have not been healed, oldest first. */
  list(): Fault[] {
    return [...this.#faults.values()]
  }

  /**
   * Makes the broker `to` the leader of a partition, and resolves when that is done. If `to` is not
   * a replica yet, the partition is first reassigned so that `to` replaces the last replica.
   */
  async moveLeader(options: LeaderMove): Promise<void> {
    checkOptions('faults.moveLeader', options)
    const { topic, partition = 0, to } = options
    checkText('topic', topic)
    await using admin = this.#adminForMove(to)
    await moveLeader({ admin, clock: this.#options.clock }, { topic, partition, to })
  }

  /** Moves a group's coordinator to a broker, like `moveLeader`. The group need not exist. */
  async moveCoordinator(options: CoordinatorMove): Promise<void> {
    checkOptions('faults.moveCoordinator', options)
    const { groupId, to } = options
    checkText('groupId', groupId)
    await using admin = this.#adminForMove(to)
    await moveCoordinator({ admin, clock: this.#options.clock }, groupId, to)
  }

  /**
   * Removes the matching members from a group, as if their sessions had timed out. They find out
   * with their next request, and may join again. Resolves with their ids. Throws ConfigError if no
   * member matches.
   */
  async expireMember(expiry: MemberExpiry): Promise<string[]> {
    checkExpiry(expiry)
    await using admin = this.#options.admin()
    return await expireMember(admin, expiry)
  }

  /**
   * Damages a broker's stored data, and resolves with the name of the file. A running broker is
   * stopped for that, and is ready again by then; a stopped or killed one stays down. The broker
   * repairs itself from the others. Throws ConfigError for invalid options, if the broker has no
   * such data, or if it cannot start with the damage because it has no other broker.
   */
  async corruptDisk(corruption: DiskCorruption): Promise<string> {
    const { disks, brokerIds } = this.#options
    if (disks === undefined) throw new ConfigError("this cluster's disks cannot be corrupted")
    return await corruptDisk(disks, brokerIds(), corruption)
  }

  /**
   * Restarts one broker, or all at once, on new ports and with the same data, and resolves when
   * they are ready. The old addresses refuse connections. A stopped or killed broker is started.
   * Throws ConfigError if a broker is paused, or `advertised.listeners` is set.
   */
  async changeAddress(options: { readonly brokerId?: number | undefined } = {}): Promise<void> {
    const { restartOnNewPorts, brokerIds } = this.#options
    if (restartOnNewPorts === undefined) throw new ConfigError("this cluster's addresses are fixed")
    checkedOptions('faults.changeAddress()', options, ['brokerId'])
    const { brokerId } = options
    if (brokerId !== undefined) checkBrokerId('brokerId', brokerId, brokerIds())
    const ids = brokerId === undefined ? brokerIds() : [brokerId]
    const busy = ids.find(id => this.#moving.has(id))
    if (busy !== undefined) throw new ConfigError(`broker ${busy} is already changing its address`)
    for (const id of ids) this.#moving.add(id)
    try {
      await restartOnNewPorts(ids)
    } finally {
      for (const id of ids) this.#moving.delete(id)
    }
  }

  /** Heals all faults. */
  async heal(): Promise<void> {
    for (const fault of this.#faults.values()) fault.end('it was healed')
    this.#faults.clear()
    await this.#apply()
  }

  /**
   * Returns the active faults of a broker. The cluster also applies them whenever that broker
   * starts.
   */
  of(brokerId: number): NodeFaultList {
    const active = [...this.#faults.values()].filter(({ isActive }) => isActive)
    return faultListOf(brokerId, active)
  }

  /** @private Answers a broker's question about one of its rules. */
  decide(brokerId: number, question: FaultQuestion): boolean {
    return this.#faults.get(question.ruleId)?.answer(brokerId, question) === true
  }

  /**
   * @private The cluster is closing. Heals the faults that would keep a request, a client or a
   * timer waiting (invariant TST-4). The others still apply while the clients close.
   */
  close(): void {
    this.#isClosed = true
    const waiting = [...this.#faults.values()].filter(fault => makesWait(fault.rule))
    for (const fault of this.#faults.values()) fault.close()
    for (const fault of waiting) this.#faults.delete(fault.id)
    for (const fault of waiting) fault.end('the cluster was closed')
    // Applying fails only if a broker has gone, and its faults with it.
    if (waiting.length > 0) this.#apply().catch(() => undefined)
  }

  /** Throws ConfigError if the target broker is unknown, isolated or not running. */
  #adminForMove(to: number): Admin {
    const { admin, brokerIds, isRunning } = this.#options
    checkBrokerId('to', to, brokerIds())
    if (!this.of(to).link.isCut && isRunning(to)) return admin()
    const reason = isRunning(to) ? 'is isolated; heal it' : 'is not running; restart or resume it'
    throw new ConfigError(`cannot move to broker ${to}: it ${reason} first`)
  }

  async #add(rule: FaultRule): Promise<Fault> {
    const { clock, brokersClock, brokerIds, nextBrokerId, isInline } = this.#options
    if (rule.brokerId !== undefined && rule.brokerId !== nextBrokerId()) {
      checkBrokerId('brokerId', rule.brokerId, brokerIds())
    }
    if ('peerId' in rule && rule.peerId !== undefined && rule.peerId !== nextBrokerId()) {
      checkBrokerId('peerId', rule.peerId, brokerIds())
    }
    if (rule.kind === 'limitCpu' && isInline?.() === true) {
      throw new ConfigError(
        "a broker's CPU cannot be limited in inline mode: use worker or process mode",
      )
    }
    if (this.#faults.size >= maxFaults) {
      throw new ConfigError(`a cluster can have ${maxFaults} faults at a time; heal some first`)
    }
    if (this.#isClosed && makesWait(rule)) {
      throw new ConfigError(`cannot add the fault ${JSON.stringify(rule)}: the cluster was closed`)
    }
    this.#lastId += 1
    const fault = new InjectedFault(this.#lastId, rule, {
      clock,
      apply: () => this.#apply(),
      forget: ({ id }) => this.#faults.delete(id),
    })
    this.#faults.set(fault.id, fault)
    await this.#apply()
    fault.start(brokersClock())
    return fault
  }

  async #apply(): Promise<void> {
    const { brokerIds, apply } = this.#options
    await Promise.all(brokerIds().map(brokerId => apply(brokerId, this.of(brokerId))))
  }
}

function makesWait({ kind, forMs }: FaultRule): boolean {
  return (
    ['hold', 'cutClients', 'slowDisk', 'hangDisk', 'limitCpu'].includes(kind) || forMs !== undefined
  )
}
