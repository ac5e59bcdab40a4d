// A program that polls a group's committed offsets through the real admin client, as a consumer lag
// monitor does. No returned offset may be below the one committed before the request (GRP-3).

import { type Admin, KafkaError } from '@klamm/client'
import type { GroupGhost } from '../checkers/group-ghost.ts'
import { demand } from '../violation.ts'
import type { ClientProcess, Program } from './machine.ts'

export interface WatchingOptions {
  readonly ghost: GroupGhost
  readonly groupId: string
  readonly topic: string
  readonly partitionCount: number
}

const meanPauseMs = 300
/** How long the final request may keep failing while the coordinator is being located, in ms. */
const lastAnswerMs = 20_000

export class Watching implements Program {
  readonly #process: ClientProcess
  readonly #options: WatchingOptions
  readonly #admin: Admin
  #isClosed = false

  constructor(process: ClientProcess, options: WatchingOptions) {
    this.#process = process
    this.#options = options
    this.#admin = process.kafka.admin()
  }

  async run(): Promise<void> {
    const { clock, random } = this.#process
    while (!this.#isClosed) {
      await clock.sleep(-Math.log(1 - random.float()) * meanPauseMs)
      if (!this.#isClosed) await this.#look()
    }
  }

  calm(): void {}

  /** Checks that the request succeeds once all brokers are up and have noticed the recovery. */
  async finish(): Promise<void> {
    this.#isClosed = true
    const { clock, name } = this.#process
    const startMs = clock.monotonicMs()
    for (;;) {
      const error = await this.#look()
      if (error === undefined) return
      const isSoon = clock.monotonicMs() - startMs < lastAnswerMs
      demand('LIV-P1', isSoon, () => `${name}: ${error.message}`)
    }
  }

  async close(timeoutMs: number): Promise<void> {
    this.#isClosed = true
    await this.#admin.close({ timeoutMs })
  }

  /** Resolves with the error if it is a `KafkaError`, which faults can cause. */
  async #look(): Promise<KafkaError | undefined> {
    const { ghost, groupId, topic, partitionCount } = this.#options
    const least = Array.from({ length: partitionCount }, (_, i) => ghost.committedLeast(i))
    try {
      const [found] = await this.#admin.fetchOffsets({ groupId, topics: [topic] })
      for (const [partition, known] of least.entries()) {
        const told = found?.partitions.find(each => each.partition === partition)?.offset ?? 0
        ghost.told(partition, Math.max(0, told), known)
      }
      return undefined
    } catch (error) {
      if (!KafkaError.is(error)) throw error
      return error
    }
  }
}
