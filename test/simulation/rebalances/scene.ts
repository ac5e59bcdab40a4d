// One broker in virtual time, with the topic `t`, for the tests of hooks, batches and fairness.

import type { Kafka } from '@klamm/client'
import type { Simulation } from 'klamm/simulation'
import { onStore } from '../queue/world.ts'

export const base = { groupId: 'g', topics: ['t'], fromBeginning: true }
export const never = new Promise<never>(() => {})

interface Scene {
  readonly kafka: Kafka
  readonly world: Simulation
  sleep(ms: number): Promise<void>
  send(partition: number, count: number, bytes?: number): Promise<unknown>
  /** The group's offsets above 0, by partition. */
  committed(): Promise<Record<number, number>>
}

export function scene(numPartitions: number, body: (scene: Scene) => Promise<void>): Promise<void> {
  return onStore(async (kafka, world) => {
    const [admin, producer] = [kafka.admin(), kafka.producer({ batchBytes: 32_000 })]
    await admin.createTopics({ topics: [{ topic: 't', numPartitions }] })
    await body({
      kafka,
      world,
      sleep: ms => world.clock.sleep(ms),
      send(partition, count, bytes = 1) {
        const messages = Array(count).fill({ partition, value: 'x'.repeat(bytes) })
        return producer.send({ topic: 't', messages })
      },
      async committed() {
        const all = (await admin.fetchOffsets({ groupId: 'g' })).flatMap(each => each.partitions)
        const moved = all.filter(({ offset }) => offset > 0)
        return Object.fromEntries(moved.map(({ partition, offset }) => [partition, offset]))
      },
    })
  })()
}
