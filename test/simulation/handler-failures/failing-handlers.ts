// Consumers and pipelines with `attempts`, whose handlers throw or hang for some messages, while
// brokers and programs fail. It checks GRP-11.

import { type Kafka, type Message, string } from '@klamm/client'
import { simulate } from 'klamm/simulation'
import { demand } from '../violation.ts'

const [count, partitions, attempts] = [60, 3, 3]
const config = { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1 }
const kinds = ['eachMessage', 'eachBatch', 'pipeline'] as const

const hangs = (n: number): boolean => n === 31
const isPoison = (n: number): boolean => n % 10 === 4 || hangs(n)
/** These succeed at their last attempt. */
const isFlaky = (n: number): boolean => n % 10 === 7

export async function readAll(kafka: Kafka, topic: string): Promise<Message[]> {
  const messages: Message[] = []
  const options = { fromBeginning: true, isolationLevel: 'read_committed' } as const
  await using consumer = kafka.consumer({ topics: [topic], partitions: 'all', ...options })
  void consumer.run({ eachMessage: message => messages.push(message) })
  await consumer.caughtUp()
  return messages
}

/** The handler, and the record of its calls. Message `n` is in partition `n % partitions`. */
class Ledger {
  readonly done = new Set<number>()
  canStoreDeadLetters = false
  readonly #failures = new Map<number, number>()
  readonly #early: number[] = []

  async handle(n: number): Promise<void> {
    const before = n - partitions
    const mayBeDead = this.canStoreDeadLetters && (this.#failures.get(before) ?? 0) >= attempts
    const isFinished = this.done.has(before) || mayBeDead
    if (before >= 0 && !isFinished) this.#early.push(n)
    const failures = this.#failures.get(n) ?? 0
    if (isPoison(n) || (isFlaky(n) && failures < attempts - 1)) {
      this.#failures.set(n, failures + 1)
      if (hangs(n)) await new Promise(() => {})
      throw new Error(`message ${n}`)
    }
    this.done.add(n)
  }

  check(processed: readonly number[], dead: readonly number[]): void {
    demand('GRP-11', this.#early.length === 0, () => `${this.#early} overtook an earlier message`)
    for (let n = 0; n < count; n++) {
      const [times, isDead] = [processed.filter(each => each === n).length, dead.includes(n)]
      const holds = isDead === isPoison(n) && times === (isDead ? 0 : 1)
      demand('GRP-11', holds, () => `${n} has ${times} results; is it a dead letter: ${isDead}`)
    }
  }
}

async function consume(kafka: Kafka, seed: number, ledger: Ledger): Promise<void> {
  const options = {
    groupId: 'g',
    topics: ['in'],
    fromBeginning: true,
    value: string(),
    sessionTimeoutMs: 10_000,
    attempts,
    handlerTimeoutMs: 2_000,
    deadLetterTopic: 'in.dead',
  }
  const eachMessage = ({ value }: Message<unknown, string>) => ledger.handle(Number(value))
  const kind = kinds[seed % kinds.length]
  if (kind === 'pipeline') {
    return await kafka.pipeline({ consumer: options }).run({
      eachMessage: async (message, output) => {
        // Not awaited: an outage must not make a good message time out.
        output.send({ topic: 'out', messages: [{ value: message.value }] }).catch(() => {})
        await eachMessage(message)
      },
    })
  }
  const eachBatch = async (batch: Iterable<Message<unknown, string>>): Promise<void> => {
    for (const message of batch) await eachMessage(message)
  }
  await using consumer = kafka.consumer(options)
  await consumer.run(kind === 'eachBatch' ? { eachBatch } : { eachMessage })
}

export async function runFailingHandlers(seed: number): Promise<void> {
  const ledger = new Ledger()
  let [processed, dead]: [number[], number[]] = [[], []]
  await simulate({ seed, aim: false, brokers: 3, config, limit: '30m' }, async world => {
    const kafka = world.client()
    const persistently = async (work: () => Promise<unknown>): Promise<void> => {
      while (
        await work().then(
          () => false,
          () => true,
        )
      )
        await world.clock.sleep(500)
    }
    // The dead letter topic cannot be created while `in_dead` exists, whose name collides.
    const topics = ['in', 'out', 'in_dead'].map(topic => ({ topic, numPartitions: partitions }))
    const admin = kafka.admin()
    await persistently(() => admin.createTopics({ topics, ifNotExists: true }))
    const messages = Array.from({ length: count }, (_, n) => ({
      partition: n % partitions,
      value: `${n}`,
    }))
    await kafka.producer({ deliveryTimeoutMs: 600_000 }).send({ topic: 'in', messages })
    for (const name of ['a', 'b']) {
      world.program(name, async ({ client, clock }) => {
        // An outage can end a pipeline, whose transactions are subject to `retryFor`.
        for (;;) await consume(client(), seed, ledger).catch(() => clock.sleep(500))
      })
    }
    await world.clock.sleep(12_000)
    ledger.canStoreDeadLetters = true
    const unblock = () => admin.deleteTopics({ topics: ['in_dead'] }).catch(() => {})
    await unblock()
    await world.clock.sleep(20_000)
    await world.heal()
    await unblock()
    for (let committed = 0, round = 0; committed < count && round < 100; round++) {
      await world.clock.sleep(2_000)
      const offsets = await admin.fetchOffsets({ groupId: 'g' })
      committed = offsets
        .flatMap(each => each.partitions)
        .reduce((sum, each) => sum + each.offset, 0)
    }
    // An open transaction of a killed program hides later output until its timeout.
    await world.clock.sleep(25_000)
    await admin.createTopics({ topics: [{ topic: 'in.dead' }], ifNotExists: true })
    const numbers = async (topic: string) =>
      (await readAll(kafka, topic)).map(({ value }) => Number(`${value}`))
    processed = kinds[seed % kinds.length] === 'pipeline' ? await numbers('out') : [...ledger.done]
    dead = await numbers('in.dead')
  })
  ledger.check(processed, dead)
}
