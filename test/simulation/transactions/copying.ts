// A consume-transform-produce program on `kafka.pipeline()`: one output record for each committed
// input record (TXN-8). Its handler sometimes throws, and its process is killed at any moment.

import { KafkaError, type Pipeline } from '@klamm/client'
import type { Ghost } from '../checkers/ghost.ts'
import type { ClientProcess, Program } from '../clients/machine.ts'

export interface CopyingOptions {
  readonly ghost: Ghost
  readonly groupId: string
  readonly input: string
  readonly output: { readonly topic: string; readonly topicId: string }
  readonly timeoutMs: number
}

const failureChance = 0.05
const handlerFailure = new Error('the handler fails after it has written its output')

export class Copying implements Program {
  readonly #process: ClientProcess
  readonly #options: CopyingOptions
  #pipeline: Pipeline | undefined
  #count = 0
  #isCalm = false
  #isClosed = false

  constructor(process: ClientProcess, options: CopyingOptions) {
    this.#process = process
    this.#options = options
  }

  async run(): Promise<void> {
    while (!this.#isClosed) {
      try {
        await this.#copy()
      } catch (error) {
        // A pipeline fails after its restart limit, or when it is fenced.
        if (error !== handlerFailure && !KafkaError.is(error)) throw error
        if (!this.#isClosed) await this.#process.clock.sleep(200)
      }
    }
  }

  calm(): void {
    this.#isCalm = true
  }

  async finish(): Promise<void> {}

  async close(timeoutMs: number): Promise<void> {
    this.#isClosed = true
    await this.#pipeline?.close({ timeoutMs })
  }

  #copy(): Promise<void> {
    const { ghost, groupId, input, output, timeoutMs: transactionTimeoutMs } = this.#options
    const { kafka, random, name, machine } = this.#process
    this.#pipeline = kafka.pipeline({
      consumer: { groupId, topics: [input], sessionTimeoutMs: 3_000, heartbeatIntervalMs: 500 },
      // With a per-process id, the previous process is fenced only by the group (KIP-447).
      producer: { transactionalId: random.pick([machine, name]), transactionTimeoutMs },
    })
    return this.#pipeline.run({
      eachBatch: async (batch, transaction) => {
        const attempt = ghost.transactions.begin(name)
        const messages = batch.messages.map(({ value: read }) => {
          const copyOf = `${read}`
          const order = ++this.#count
          const value = `${attempt.name}/${order}`
          ghost.transactions.served(copyOf)
          ghost.transactions.sent(attempt, value, { copyOf })
          ghost.sent({ value, topicId: output.topicId, partitionIndex: 0, producer: name, order })
          attempt.acked.push(value)
          return { value }
        })
        await transaction.send({ topic: output.topic, messages })
        if (!this.#isCalm && random.chance(failureChance)) throw handlerFailure
        attempt.mayCommit = true
      },
    })
  }
}
