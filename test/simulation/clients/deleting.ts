// A program that deletes records through the real admin client, as an application does after
// processing them. It records its requests and their results in the `Ghost` (REP-16).

import { type Admin, KafkaError } from '@klamm/client'
import type { Checkers } from '../checkers/checkers.ts'
import type { Ghost } from '../checkers/ghost.ts'
import { demand } from '../violation.ts'
import type { ClientProcess, Program } from './machine.ts'

export interface DeletingOptions {
  readonly ghost: Ghost
  readonly checkers: Checkers
  readonly topic: string
  readonly topicId: string
  readonly partitionCount: number
}

const meanPauseMs = 500
/** The probability of requesting offset -1, which deletes up to the high watermark. */
const allChance = 0.02
const timeoutMs = 10_000

export class Deleting implements Program {
  readonly #process: ClientProcess
  readonly #options: DeletingOptions
  readonly #admin: Admin
  #isClosed = false

  constructor(process: ClientProcess, options: DeletingOptions) {
    this.#process = process
    this.#options = options
    this.#admin = process.kafka.admin()
  }

  async run(): Promise<void> {
    const { clock, random } = this.#process
    while (!this.#isClosed) {
      await clock.sleep(-Math.log(1 - random.float()) * meanPauseMs)
      if (!this.#isClosed) await this.#deleteSome()
    }
  }

  calm(): void {}

  /** Checks that a deletion succeeds once all brokers are up. */
  async finish(): Promise<void> {
    this.#isClosed = true
    const error = await this.#deleteSome()
    demand('LIV-P1', error === undefined, () => `${this.#process.name}: ${error?.message}`)
  }

  async close(timeoutMs: number): Promise<void> {
    this.#isClosed = true
    await this.#admin.close({ timeoutMs })
  }

  /** Resolves with the error if it is a `KafkaError`, which faults can cause. */
  async #deleteSome(): Promise<KafkaError | undefined> {
    const { ghost, checkers, topic, topicId, partitionCount } = this.#options
    const { random, name } = this.#process
    const partition = random.below(partitionCount)
    const end = checkers.committedEnd(topicId, partition)
    const offset = random.chance(allChance) ? -1 : random.below(end + 1)
    ghost.deletionAsked(topicId, partition, offset < 0 ? Number.POSITIVE_INFINITY : offset)
    try {
      const request = { topic, partitions: [{ partition, offset }] }
      const [deleted] = await this.#admin.deleteTopicRecords(request, { timeoutMs })
      const low = deleted?.lowWatermark ?? -1
      demand(
        'REP-16',
        low >= offset,
        () => `${name} deleted records before ${offset}, but received low watermark ${low}`,
      )
      ghost.deletionDone(topicId, partition, offset)
      return undefined
    } catch (error) {
      if (!KafkaError.is(error)) throw error
      return error
    }
  }
}
