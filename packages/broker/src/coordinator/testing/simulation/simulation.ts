// A seeded simulation of a group coordinator and its members. Members are killed, paused and
// restarted while faults are injected into the coordinator. The group invariants are checked after
// every event, and liveness is checked once the faults have stopped.

import { Client } from './client.ts'
import { transactionalGroup } from './commits.ts'
import { ConsumerClient, type ConsumerClientOptions } from './consumer-client.ts'
import type { SimulationOptions } from './coordinator.ts'
import { demandSameAfterLoading, demandStable } from './demands.ts'
import { rebalanceTimeoutMs, retentionMs, sessionTimeoutMs } from './settings.ts'
import { type SimulatedMember, World } from './world.ts'

/**
 * `classic`: a cooperative group, and a group of eager and static members. `consumer`: a KIP-848
 * group whose subscriptions and topics change, a group with members of both protocols, and
 * transactions.
 */
export type Scenario = 'classic' | 'consumer'

const onlyT = { topics: ['t'], pattern: '' }

export class Simulation {
  readonly #world: World
  readonly #scenario: Scenario
  readonly #groupIds: readonly string[]
  readonly #consumers: ConsumerClient[] = []
  #conversionCount = 0

  constructor(scenario: Scenario, options: SimulationOptions) {
    this.#world = new World(options)
    this.#scenario = scenario
    if (scenario === 'classic') this.#addClassicGroups()
    else this.#addConsumerGroups()
    this.#groupIds = [...new Set(this.#world.members.map(({ options }) => options.groupId))]
  }

  get trace(): string {
    return this.#world.coordinator.trace
  }

  get commitCount(): number {
    return this.#world.commits.count
  }

  /** How often the group `mixed` was seen to change its type while it had classic members. */
  get conversionCount(): number {
    return this.#conversionCount
  }

  /** Throws Violation if an invariant is violated. */
  run(faultyMs = 240_000): void {
    const { coordinator, members, commits } = this.#world
    const { random } = coordinator
    for (const member of members) if (random.chance(0.6)) member.start()
    coordinator.every(400, () => this.#harm())
    coordinator.every(300, () => {
      for (const groupId of [...this.#groupIds, transactionalGroup]) {
        commits.fetch(groupId, random.chance(0.3))
      }
    })
    coordinator.runFor(faultyMs)
    this.#heal()
    if (this.#consumers[0] !== undefined) this.#consumers[0].isStuck = true
    this.#demandStable(2 * rebalanceTimeoutMs, 'healing')
    for (const consumer of this.#consumers) consumer.isStuck = false
    for (const groupId of this.#groupIds) {
      const running = this.#world.membersOf(groupId).filter(({ isRunning }) => isRunning)
      running.find(({ owned }) => owned.size > 0)?.kill()
    }
    this.#demandStable(sessionTimeoutMs + 2_000, 'a member died')
    if (this.#scenario === 'consumer') this.#demandMigration()
    coordinator.shard.commit()
    demandSameAfterLoading(coordinator.shard, [...this.#groupIds, transactionalGroup])
  }

  #addClassicGroups(): void {
    for (let i = 0; i < 4; i++) this.#addClient('cooperative', `c${i}`, undefined)
    for (let i = 0; i < 2; i++) this.#addClient('eager', `e${i}`, undefined)
    // Two processes per instance id: the one that starts later fences the other.
    for (let i = 0; i < 4; i++) this.#addClient('eager', `s${i}`, `instance-${i >> 1}`)
  }

  #addConsumerGroups(): void {
    const { coordinator, commits } = this.#world
    coordinator.context.setTopic('u', 2, 'u1')
    const assignor = coordinator.random.pick(['uniform', 'range'])
    const subscriptions = [
      onlyT,
      { topics: ['t', 'u'], pattern: '' },
      { topics: [], pattern: '[tu]' },
    ]
    for (let i = 0; i < 5; i++) {
      const groupInstanceId = i < 3 ? undefined : 'instance'
      const options = { groupInstanceId, subscriptions, assignor }
      this.#addConsumer({ name: `n${i}`, groupId: 'consumer', ...options })
    }
    for (let i = 0; i < 3; i++) this.#addClient('mixed', `m${i}`, i === 2 ? 'instance' : undefined)
    const options = { groupInstanceId: undefined, subscriptions: [onlyT], assignor }
    for (let i = 3; i < 5; i++) this.#addConsumer({ name: `m${i}`, groupId: 'mixed', ...options })
    for (const producerId of [1, 2]) commits.transact(producerId)
    let wasConsumer = false
    coordinator.every(200, () => {
      const { classic, consumer } = coordinator.shard.groups.table
      const classicCount = classic.get('mixed')?.members.size ?? consumer.get('mixed')?.classicCount
      if (wasConsumer !== consumer.has('mixed') && classicCount) this.#conversionCount += 1
      wasConsumer = consumer.has('mixed')
    })
  }

  #addClient(groupId: string, name: string, groupInstanceId: string | undefined): void {
    const options = {
      name,
      groupId,
      groupInstanceId,
      isCooperative: groupId !== 'eager' && name !== 'm0',
      assignsEagerly: groupId === 'eager',
    }
    this.#world.members.push(new Client(options, this.#world))
  }

  #addConsumer(options: ConsumerClientOptions): void {
    const consumer = new ConsumerClient(options, this.#world)
    this.#consumers.push(consumer)
    this.#world.members.push(consumer)
  }

  #harm(): void {
    const { coordinator, members, commits } = this.#world
    if (!coordinator.isFaulty) return
    const { random } = coordinator
    const member = random.pick(members)
    const { groupId, groupInstanceId } = member.options
    const what = random.below(100)
    if (what < 8) member.kill()
    else if (what < 25 && !member.isRunning) member.start()
    else if (what < 30) member.stop()
    else if (what < 38) {
      member.pause()
      coordinator.after(random.below(2 * rebalanceTimeoutMs), () => member.resume())
    } else if (what < 46) coordinator.harm()
    else if (what < 47) this.#abandon(groupId)
    else if (what < 60) commits.commitAsZombie(groupId, groupInstanceId)
    else if (what < 75 && this.#scenario === 'consumer') this.#harmConsumers(member)
  }

  #harmConsumers(member: SimulatedMember): void {
    const { random, context } = this.#world.coordinator
    const { id = 'u1', partitionCount = 0 } = context.topicByName('u') ?? {}
    const what = random.below(15)
    if (what < 1) context.setTopic('u', 1, `u${Number(id.slice(1)) + 1}`)
    else if (what < 3) context.setTopic('u', Math.min(partitionCount + 1, 8), id)
    else if (what < 6) random.pick(this.#consumers).resubscribe()
    else if (what < 7 && this.#consumers[0] !== undefined) this.#consumers[0].isStuck = true
    else if (!member.isRunning) member.start()
  }

  /** Kills all members of the group, sometimes for long enough that its offsets expire. */
  #abandon(groupId: string): void {
    const { coordinator } = this.#world
    const members = this.#world.membersOf(groupId)
    for (const member of members) member.kill()
    coordinator.after(coordinator.random.below(2 * retentionMs), () => {
      if (!coordinator.isFaulty) return
      for (const member of members) if (!member.isRunning) member.start()
    })
  }

  /** Ends the faults and runs every member, but only one process for each instance id. */
  #heal(): void {
    this.#world.coordinator.heal()
    for (const member of this.#world.members) {
      member.resume()
      const { groupId, groupInstanceId } = member.options
      const hasTwin = this.#world.membersOf(groupId).some(other => {
        const isTwin = other !== member && other.options.groupInstanceId === groupInstanceId
        return isTwin && groupInstanceId !== undefined && other.isRunning
      })
      // Only KIP-848 duplicates are killed here: the coordinator fences a classic duplicate.
      if (hasTwin && member instanceof ConsumerClient) member.kill()
      if (!hasTwin && !member.isRunning) member.start()
    }
  }

  /** The mixed group becomes classic when its last KIP-848 member leaves, and converts back. */
  #demandMigration(): void {
    const consumers = this.#consumers.filter(({ options }) => options.groupId === 'mixed')
    for (const consumer of consumers) consumer.stop()
    this.#demandStable(5_000, 'its KIP-848 members left')
    for (const consumer of consumers) consumer.start()
    this.#demandStable(6_000, 'KIP-848 members joined')
  }

  #demandStable(withinMs: number, event: string): void {
    const { coordinator } = this.#world
    coordinator.runFor(withinMs)
    for (const groupId of this.#groupIds) {
      const members = this.#world.membersOf(groupId)
      demandStable(members, coordinator.shard, groupId, `${withinMs} ms after ${event}`)
    }
  }
}
