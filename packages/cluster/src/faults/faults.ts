// What a program can have go wrong in its cluster, to see how it bears that.

import { ConfigError } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { Admin } from '@klamm/client'
import { apiKeys } from '@klamm/protocol'
import { checkAnswer, checkBrokerId, checkPositive, checkShare, checkText } from './checks.ts'
import { type AnswerFault, type LinkFault, type NodeFaultList, noLinkFault } from './fault.ts'
import { moveCoordinator, moveLeader } from './moves.ts'

/** One thing that is wrong, until it is healed. */
export interface Fault extends AsyncDisposable {
  /** Resolves when it is over. May be called again and again. */
  heal(): Promise<void>
}

interface FaultsOptions {
  /** Of the cluster; whoever asks for it closes it. */
  readonly admin: () => Admin
  readonly brokerIds: () => readonly number[]
  /** The id that the next added broker gets; faults can be set for it beforehand. */
  readonly nextBrokerId: () => number
  /** False for a broker that is stopped, killed or paused. */
  readonly isRunning: (brokerId: number) => boolean
  /** Resolves when the broker is like that, or does not run. */
  readonly apply: (brokerId: number, faults: NodeFaultList) => Promise<void>
}

interface LeaderMove {
  readonly topic: string
  /** 0 when left out. */
  readonly partition?: number | undefined
  /** Id of the broker. */
  readonly to: number
}

interface CoordinatorMove {
  readonly groupId: string
  readonly to: number
}

interface LinkRule extends Rule, Partial<LinkFault> {}

interface Rule {
  /** All brokers when omitted. */
  readonly brokerId?: number | undefined
}

export class Faults {
  readonly #options: FaultsOptions
  readonly #answers = new Map<number, AnswerFault>()
  readonly #links = new Map<number, LinkRule>()
  readonly #disks = new Map<number, Rule>()
  #lastId = 0

  constructor(options: FaultsOptions) {
    this.#options = options
  }

  get areAny(): boolean {
    return this.#answers.size + this.#links.size + this.#disks.size > 0
  }

  /**
   * Requests of clients to this API are refused with an error, answered late, or lost with their
   * connection. Resolves when that is so. Throws ConfigError when it makes no sense.
   */
  async answer(fault: AnswerFault): Promise<Fault> {
    checkAnswer(fault)
    return this.#add(this.#answers, fault)
  }

  /**
   * Cuts a broker off from the others, in both directions. Clients reach it still. What is on its
   * way arrives when that is healed.
   */
  isolate(brokerId: number): Promise<Fault> {
    return this.#add(this.#links, { brokerId, isCut: true })
  }

  /** What brokers say to each other takes so much longer, in ms each way; for one broker or all. */
  async slow(link: { readonly delayMs: number; readonly brokerId?: number }): Promise<Fault> {
    checkPositive('delayMs', link.delayMs)
    return this.#add(this.#links, link)
  }

  /**
   * Of what brokers say to each other this part is lost, 0.1 is every tenth packet; for one broker
   * or all. It comes all the same, as TCP sends it again, and everything behind it waits.
   */
  async drop(link: { readonly share: number; readonly brokerId?: number }): Promise<Fault> {
    checkShare(link.share)
    return this.#add(this.#links, { brokerId: link.brokerId, lostShare: link.share })
  }

  /** As if somebody had filled the disk of a broker, or of all, to the last byte. */
  fillDisk(disk: { readonly brokerId?: number } = {}): Promise<Fault> {
    return this.#add(this.#disks, disk)
  }

  /**
   * Has another broker lead a partition. One that has no copy gets one first, in place of the last
   * replica. Resolves when it leads.
   */
  async moveLeader({ topic, partition = 0, to }: LeaderMove): Promise<void> {
    checkText('topic', topic)
    await using admin = this.#adminForMove(to)
    await moveLeader({ admin, clock: nodeClock }, { topic, partition, to })
  }

  /** Has another broker coordinate a consumer group, as `moveLeader` does; it need not exist. */
  async moveCoordinator({ groupId, to }: CoordinatorMove): Promise<void> {
    checkText('groupId', groupId)
    await using admin = this.#adminForMove(to)
    await moveCoordinator({ admin, clock: nodeClock }, groupId, to)
  }

  /** Everything is well again. */
  async heal(): Promise<void> {
    this.#answers.clear()
    this.#links.clear()
    this.#disks.clear()
    await this.#apply()
  }

  /** What is wrong with a broker, for one that starts. */
  of(brokerId: number): NodeFaultList {
    const concerns = (rule: Rule): boolean =>
      rule.brokerId === undefined || rule.brokerId === brokerId
    const rules = [...this.#answers].flatMap(([id, fault]) => {
      if (!concerns(fault)) return []
      const { api, error, delayMs, loses, times = Number.MAX_SAFE_INTEGER, share = 1 } = fault
      return [{ id, apiKey: apiKeys[api].key, error, delayMs, loses, times, share }]
    })
    let link = noLinkFault
    for (const rule of this.#links.values()) {
      if (!concerns(rule)) continue
      const { isCut = false, delayMs = 0, lostShare = 0 } = rule
      link = {
        isCut: link.isCut || isCut,
        delayMs: link.delayMs + delayMs,
        lostShare: Math.max(link.lostShare, lostShare),
      }
    }
    return { rules, link, isDiskFull: [...this.#disks.values()].some(concerns) }
  }

  /** Throws ConfigError when the broker cannot take over anything. */
  #adminForMove(to: number): Admin {
    const { admin, brokerIds, isRunning } = this.#options
    checkBrokerId('to', to, brokerIds())
    if (!this.of(to).link.isCut && isRunning(to)) return admin()
    const reason = isRunning(to) ? 'is isolated; heal it' : 'is not running; restart or resume it'
    throw new ConfigError(`cannot move to broker ${to}: it ${reason} first`)
  }

  async #add<T extends Rule>(faults: Map<number, T>, fault: T): Promise<Fault> {
    const { brokerId } = fault
    if (brokerId !== undefined && brokerId !== this.#options.nextBrokerId()) {
      checkBrokerId('brokerId', brokerId, this.#options.brokerIds())
    }
    this.#lastId += 1
    const id = this.#lastId
    faults.set(id, fault)
    await this.#apply()
    const heal = async (): Promise<void> => {
      if (faults.delete(id)) await this.#apply()
    }
    return { heal, [Symbol.asyncDispose]: heal }
  }

  async #apply(): Promise<void> {
    const { brokerIds, apply } = this.#options
    await Promise.all(brokerIds().map(brokerId => apply(brokerId, this.of(brokerId))))
  }
}
