// Producers that write, stay idle until every broker has expired their state, and then continue
// during the faults. Their sends must be stored (IDEM-3); the partition checker verifies that each
// is stored once and in order.
//
// producer.id.expiration.ms is short only before the other producers start. Their retries must be
// recognized for the whole run, so the checkers need no exception for them.

import type { Random } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import { type Admin, type Kafka, KafkaError, type Producer } from '@klamm/client'
import type { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import type { Ghost } from '../checkers/ghost.ts'
import { Violation } from '../violation.ts'

export interface IdleProducerOptions {
  readonly kafka: Kafka
  readonly clock: Clock
  readonly random: Random
  readonly ghost: Ghost
  readonly topic: string
  readonly topicId: string
  readonly partitionCount: number
}

/** Idle producers continue within this time after the faults start. */
export const maxIdleMs = 10_000

const name = 'idle-producer'
const maxPauseMs = 3_000
/** Longer than any run. */
const deliveryTimeoutMs = 3_600_000
const expirationMs = 300
const pollMs = 100

/** Uses the real client. Its raw counterpart is `RawProducer.sendThenIdle`. */
export class IdleProducer {
  readonly failures: unknown[] = []
  readonly #options: IdleProducerOptions
  readonly #producer: Producer
  #count = 0
  #isStopped = false
  #loop: Promise<void> | undefined

  constructor(options: IdleProducerOptions) {
    this.#options = options
    this.#producer = options.kafka.producer({ deliveryTimeoutMs })
  }

  /** Sends twice, so that each partition has an older batch in addition to the last one. */
  async sendThenIdle(): Promise<void> {
    await this.#sendToAll()
    await this.#sendToAll()
  }

  start(): void {
    this.#loop = this.#run().catch((error: unknown) => {
      const isRejection = KafkaError.is(error)
      this.failures.push(isRejection ? new Violation('IDEM-3', `${name}: ${error.message}`) : error)
    })
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#loop
    await this.#producer.close()
  }

  async #run(): Promise<void> {
    const { clock, random } = this.#options
    await clock.sleep(random.below(maxIdleMs))
    do {
      await this.#sendToAll()
      await clock.sleep(random.below(maxPauseMs))
    } while (!this.#isStopped)
  }

  async #sendToAll(): Promise<void> {
    const { ghost, random, topic, topicId, partitionCount } = this.#options
    const records = Array.from({ length: partitionCount }, (_, partitionIndex) => {
      this.#count += 1
      const order = this.#count
      return { value: `${name}/${order}`, topicId, partitionIndex, producer: name, order }
    })
    for (const record of records) ghost.sent(record)
    const messages = records.map(({ value, partitionIndex: partition }) => {
      return { key: `${random.below(20)}`, value, partition }
    })
    const stored = await this.#producer.send({ topic, messages })
    for (const [i, record] of records.entries()) {
      ghost.acked(record, stored[i]?.partition ?? -1, stored[i]?.offset ?? -1)
    }
  }
}

/** Resolves when no broker has any producer state left and the expiration is the default again. */
export async function expireProducers(
  cluster: SimCluster,
  admin: Admin,
  clock: Clock,
  ghost: Ghost,
): Promise<void> {
  const producerIds = () => {
    const replicas = cluster.running.flatMap(({ partitions }) => partitions.all)
    return replicas.flatMap(({ log }) => log.producers.producers().map(each => each.producerId))
  }
  const setExpiration = (value: number | null) => {
    const configs = { 'producer.id.expiration.ms': value }
    return admin.alterConfigs({ resources: [{ type: 'broker', name: '', configs }] })
  }
  for (const producerId of producerIds()) ghost.expiredProducerIds.add(producerId)
  await setExpiration(expirationMs)
  while (producerIds().length > 0) await clock.sleep(pollMs)
  await setExpiration(null)
  await clock.sleep(pollMs)
}
