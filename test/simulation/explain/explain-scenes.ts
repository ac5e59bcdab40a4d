// The harness of explain.test.ts: each scenario gets a scene with a name, a client and a clock.

import type { ConsumerOptions, Kafka, ProducerMessage, Queue } from '@klamm/client'
import { type Simulation, simulate } from 'klamm/simulation'
import { beforeAll, expect, test } from 'vitest'
import type {
  ExplainKind,
  Explanation,
} from '../../../packages/inspect/src/explain/core/explanation.ts'
import { explain } from '../../../packages/inspect/src/explain/explain.ts'
import { passForApacheKafka } from '../queue/apache-kafka.ts'

/** Time for members to join and commit, before the observation starts. */
export const settleMs = 12_000

const kafkaClientId = 'on-apache-kafka'
const notOnKafka = 'which records are being processed or retried'
/** The names of the scenes that are observed as on Apache Kafka. */
const onKafka = new Set<string>()

class Scene {
  readonly kafka: Kafka
  readonly name: string
  readonly #world: Simulation

  constructor(world: Simulation, name: string) {
    this.#world = world
    this.name = name
    this.kafka = world.client({ clientId: name })
  }

  /** The scene's queue, which it and its observer take for one on Apache Kafka. */
  queueOnKafka(options?: { readonly attempts: number }): Promise<Queue> {
    onKafka.add(this.name)
    return this.#world.client({ clientId: kafkaClientId }).queue(this.name, options)
  }

  sleep(ms: number): Promise<void> {
    return this.#world.clock.sleep(ms)
  }

  /** Repeats `step` until the simulation ends. */
  every(ms: number, step: (i: number) => Promise<unknown>): void {
    void (async () => {
      for (let i = 0; ; i++) await Promise.all([step(i), this.sleep(ms)])
    })()
  }

  async topic(numPartitions: number, messages: readonly ProducerMessage[] = []): Promise<void> {
    await this.kafka.admin().createTopics({ topics: [{ topic: this.name, numPartitions }] })
    if (messages.length > 0) await this.kafka.producer().send({ topic: this.name, messages })
  }

  produceEachSecond(messages: (second: number) => readonly ProducerMessage[]): void {
    const producer = this.kafka.producer()
    this.every(1_000, i => producer.send({ topic: this.name, messages: messages(i) }))
  }

  consume(handle: (value: string) => unknown = () => {}, options: ConsumerOptions = {}) {
    const consumer = this.kafka.consumer({
      groupId: this.name,
      topics: [this.name],
      fromBeginning: true,
      maxWaitMs: 2_000,
      restart: { maxRestarts: 1_000 },
      ...options,
    })
    void consumer.run({ eachMessage: async ({ value }) => void (await handle(`${value}`)) })
    return consumer
  }

  async openTransaction(): Promise<void> {
    const producer = this.kafka.producer({
      transactionalId: `${this.name}'s`,
      transactionTimeoutMs: 300_000,
    })
    void producer.transaction(async transaction => {
      await transaction.send({ topic: this.name, messages: records(3) })
      await this.sleep(200_000)
    })
  }

  async explain(kind: ExplainKind, afterMs = settleMs): Promise<Explanation> {
    await this.sleep(afterMs)
    return await explain(
      this.#world.client(onKafka.has(this.name) ? { clientId: kafkaClientId } : {}).core(),
      { kind, name: this.name },
    )
  }
}

export function records(count: number, fields: Partial<ProducerMessage> = {}): ProducerMessage[] {
  return Array.from({ length: count }, () => ({ value: 'ok', ...fields }))
}

export function inEach(partitions: number, count: number): ProducerMessage[] {
  return Array.from({ length: partitions }, (_, partition) => records(count, { partition })).flat()
}

export function failOn(poison: string): (value: string) => void {
  return value => {
    if (value === poison) throw new Error('cannot parse')
  }
}

/** Returns the function that declares a test. All of them run in one simulation, up front. */
export function useScenarios() {
  const provokers = new Map<string, (scene: Scene) => Promise<Explanation>>()
  const results = new Map<string, Promise<Explanation>>()

  beforeAll(() => {
    const config = {
      'offsets.topic.num.partitions': 1,
      'transaction.state.log.num.partitions': 1,
      'share.coordinator.state.topic.num.partitions': 1,
      'group.initial.rebalance.delay.ms': 0,
    }
    return simulate({ seed: 1, brokers: 1, faults: [], config }, async world => {
      using _ = passForApacheKafka(kafkaClientId)
      for (const [name, provoke] of provokers) results.set(name, provoke(new Scene(world, name)))
      await Promise.allSettled(results.values())
    })
  })

  /** `expected` lists all findings, the diagnosis first. Its text must contain all `facts`. */
  return function scenario(
    title: string,
    name: string,
    [expected, ...facts]: readonly (string | RegExp)[],
    provoke: (scene: Scene) => Promise<Explanation>,
  ): void {
    provokers.set(name, provoke)
    test(title, async () => {
      const { diagnosis, others, unchecked } = (await results.get(name)) as Explanation
      const text = [diagnosis.summary, ...diagnosis.evidence, diagnosis.nextStep].join('\n')
      const found = [diagnosis, ...others].map(({ severity, code }) => `${severity} ${code}`)
      expect({ found: found.join(', '), unchecked }, text).toEqual({
        found: expected,
        unchecked: onKafka.has(name) ? [{ what: notOnKafka, reason: expect.any(String) }] : [],
      })
      for (const fact of facts) expect(text).toMatch(fact)
    })
  }
}
