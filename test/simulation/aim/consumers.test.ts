import { Kafka, logLevel } from '@klamm/client/kafkajs'
import { type Simulation, simulate } from 'klamm/simulation'
import { expect, onTestFinished, test, vi } from 'vitest'
import { billing } from './shop.ts'

const kafka = new Kafka({
  brokers: () => Promise.reject(new Error('the real brokers were looked up')),
  ssl: true,
  logLevel: logLevel.NOTHING,
})

/** The two members of the new group get their partitions only 6 s after `heal` is called. */
async function storesAll(world: Simulation, commitsFirst: boolean): Promise<void> {
  const stored = new Set<string>()
  const [admin, producer] = [world.client().admin(), kafka.producer()]
  await admin.createTopics({ topics: [{ topic: 'in' }] })
  await producer.connect()
  await producer.send({ topic: 'in', messages: [{ value: 'a' }, { value: 'b' }] })
  for (const name of ['one', 'two']) {
    world.program(name, async ({ real }) => {
      const consumer = kafka.consumer({ groupId: 'store' })
      await consumer.connect()
      await consumer.subscribe({ topic: 'in', fromBeginning: true })
      await consumer.run({
        autoCommit: !commitsFirst,
        async eachMessage({ topic, partition, message }) {
          const offset = `${Number(message.offset) + 1}`
          if (commitsFirst) await consumer.commitOffsets([{ topic, partition, offset }])
          await real(async () => stored.add(`${message.value}`))
        },
      })
    })
  }
  await world.heal()
  await world.until(() => stored.size === 2, '10s')
}

test('an early commit of two KafkaJS consumers is found, and its twin passes', async () => {
  const log = vi.spyOn(console, 'log').mockImplementation(() => {})
  onTestFinished(() => log.mockRestore())
  const buggy = simulate({ brokers: 1 }, world => storesAll(world, true))
  await expect(buggy).rejects.toThrow(/condition not met.*1 fault.*was killed/s)
  await simulate({ brokers: 1, seeds: 2 }, world => storesAll(world, false))
}, 120_000)

test('inside real(), KafkaJS keeps its own brokers', () =>
  simulate({ brokers: 1, seed: 1, faults: [] }, async world => {
    const admin = kafka.admin({ retry: { retries: 0 } })
    expect(await world.real(() => admin.connect().catch(String))).toContain('the real brokers')
  }))

test('the story of a delay outside handlers ends with the job that overtook it', async () => {
  const failure = simulate({ brokers: 1, faults: ['clog'] }, async world => {
    let [saved, isEarly] = [0, false]
    world.program('shop', async ({ real, clock }) => {
      await billing.worker({
        async charge({ data }) {
          await clock.sleep(50)
          isEarly ||= data === 1 && saved === 0
        },
      })
      await billing.add('charge', 1)
      await real(async () => saved++)
    })
    await world.heal()
    for (const order of [2, 3, 4]) await (await billing.add('charge', order)).waitUntilFinished()
    expect(isEarly).toBe(false)
  })
  await expect(failure).rejects.toThrow(/got 1 .*finished 1\n[^\n]*shop resumed\nReplay/s)
}, 120_000)
