// Two simulated brokers with the real fault injection. Their messages to and from the cluster's
// owner take a random time and stay in order, as between processes.

import { present, type Random } from '@klamm/base'
import { type Clock, type Env, sleepOn } from '@klamm/base/env'
import { Kafka } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { Faults } from '../../../packages/cluster/src/faults/faults.ts'
import { RequestFaults } from '../../../packages/cluster/src/faults/request-faults.ts'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'

export const brokerIds = [1, 2]
export const topics = ['a', 'b']
export const partitions = [0, 1, 2, 3]
export const leaderOf = (partition: number): number => (partition % 2) + 1

const limitMs = 3_600_000
const maxMessageMs = 20

export class FaultyCluster {
  readonly env: Env
  readonly faults: Faults
  readonly brokers: SimCluster
  readonly #interceptors = new Map<number, RequestFaults>()
  /** The timers that fault injection has set, and that have neither fired nor been cancelled. */
  readonly #timers = new Set<object>()

  private constructor(world: SimWorld) {
    this.env = world.node('test').start()
    const clock = this.#countingClock(this.env.clock)
    const random = world.random('messages')
    const toBroker = new Map(brokerIds.map(id => [id, channel(this.env.clock, random)]))
    const send = (brokerId: number) => present(toBroker.get(brokerId), 'unknown broker')()
    for (const brokerId of brokerIds) {
      const toOwner = channel(this.env.clock, random)
      const interceptor = new RequestFaults({
        brokerId,
        clock,
        ask: async question => {
          await toOwner()
          const isYes = this.faults.decide(brokerId, question)
          await send(brokerId)
          return isYes
        },
      })
      this.#interceptors.set(brokerId, interceptor)
    }
    const interceptors = this.#interceptors
    this.brokers = new SimCluster({ world, brokerIds, config: new Map(), interceptors })
    this.faults = new Faults({
      clock,
      brokersClock: () => clock,
      admin: () => this.#kafka().admin(),
      brokerIds: () => brokerIds,
      nextBrokerId: () => brokerIds.length + 1,
      isRunning: () => true,
      apply: async (brokerId, { rules }) => {
        await send(brokerId)
        interceptors
          .get(brokerId)
          ?.set(rules, this.brokers.broker(brokerId)?.clientConnections ?? [])
      },
    })
  }

  /** Runs `body` in virtual time, once the topics exist. */
  static async run<T>(seed: number, body: (cluster: FaultyCluster) => Promise<T>): Promise<T> {
    const world = new SimWorld({ seed })
    const self = new FaultyCluster(world)
    for (const id of brokerIds) self.brokers.start(id)
    await world.scheduler.runUntilTrue(() => self.brokers.isReady(), limitMs)
    const result = await world.scheduler.settle(
      self.#createTopics().then(() => body(self)),
      limitMs,
    )
    const [failure] = self.brokers.failures
    if (failure !== undefined) throw failure.error
    return result
  }

  get timerCount(): number {
    return this.#timers.size
  }

  get isIntercepting(): boolean {
    return [...this.#interceptors.values()].some(({ isActive }) => isActive)
  }

  endOffset(topic: string, partition: number): number {
    const replica = this.brokers
      .broker(leaderOf(partition))
      ?.partitions.all.find(each => each.topicName === topic && each.partitionIndex === partition)
    return present(replica, 'the leader has no replica').log.logEndOffset
  }

  async #createTopics(): Promise<void> {
    await using admin = this.#kafka().admin()
    const replicaAssignment = partitions.map(each => ({
      partition: each,
      replicas: [leaderOf(each)],
    }))
    await admin.createTopics({ topics: topics.map(topic => ({ topic, replicaAssignment })) })
    await this.env.clock.sleep(1_000)
  }

  #kafka(): Kafka {
    return new Kafka({ brokers: brokerIds.map(id => `broker-${id}:9092`), env: this.env })
  }

  #countingClock(real: Clock): Clock {
    const clock: Clock = {
      monotonicMs: () => real.monotonicMs(),
      wallMs: () => real.wallMs(),
      sleep: (delayMs, signal) => sleepOn(clock, delayMs, signal),
      setTimer: (delayMs, run) => {
        const timer = real.setTimer(delayMs, () => {
          this.#timers.delete(timer)
          run()
        })
        this.#timers.add(timer)
        return { cancel: () => void (this.#timers.delete(timer) && timer.cancel()) }
      },
    }
    return clock
  }
}

/** Each call stands for one message, and resolves when it arrives. */
function channel(clock: Clock, random: Random): () => Promise<void> {
  let last = Promise.resolve()
  return () => {
    const travelled = clock.sleep(random.float() * maxMessageMs)
    last = last.then(() => travelled)
    return last
  }
}
