// A program that uses the real admin client as an operator might at any time: it reassigns
// partitions, cancels reassignments in progress, and elects preferred leaders.

import { type Admin, KafkaError } from '@klamm/client'
import { demand } from '../violation.ts'
import type { ClientProcess, Program } from './machine.ts'

export interface OperatingOptions {
  readonly topic: string
  readonly partitionCount: number
  readonly brokerIds: readonly number[]
  /** The minimum number of replicas. With fewer, a partition could acknowledge no records. */
  readonly minReplicas: number
}

const meanPauseMs = 2_000
const timeoutMs = 10_000
/** The time within which the final reassignments must complete, with all brokers up, in ms. */
const lastMovesMs = 60_000
/** The internal topic that stores the committed offsets of groups. */
const offsetsTopic = '__consumer_offsets'

export class Operating implements Program {
  readonly #process: ClientProcess
  readonly #options: OperatingOptions
  readonly #admin: Admin
  #isClosed = false
  #isCalm = false

  constructor(process: ClientProcess, options: OperatingOptions) {
    this.#process = process
    this.#options = options
    this.#admin = process.kafka.admin()
  }

  async run(): Promise<void> {
    const { clock, random } = this.#process
    const works = [this.#move, this.#move, this.#cancel, this.#elect]
    while (!this.#isClosed) {
      await clock.sleep(-Math.log(1 - random.float()) * meanPauseMs)
      if (this.#isClosed || this.#isCalm) continue
      try {
        await random.pick(works)()
      } catch (error) {
        if (!KafkaError.is(error)) throw error
      }
    }
  }

  calm(): void {
    this.#isCalm = true
  }

  /** Checks that, once all brokers are up, every partition can be assigned to all of them. */
  async finish(): Promise<void> {
    this.#isClosed = true
    const { clock } = this.#process
    const { topic, partitionCount, brokerIds } = this.#options
    const startMs = clock.monotonicMs()
    const partitions = Array.from({ length: partitionCount }, (_, partition) => {
      return { topic, partition, replicas: brokerIds }
    })
    // Use a long timeout: a broker may not have noticed yet that one of its connections is dead.
    const patiently = { timeoutMs: lastMovesMs }
    await this.#admin.alterPartitionReassignments(partitions, patiently)
    while ((await this.#admin.listPartitionReassignments(undefined, patiently)).length > 0) {
      const tookMs = clock.monotonicMs() - startMs
      demand(
        'REP-14',
        tookMs < lastMovesMs,
        () => `reassignments did not finish within ${tookMs} ms`,
      )
      await clock.sleep(200)
    }
  }

  async close(closeTimeoutMs: number): Promise<void> {
    this.#isClosed = true
    await this.#admin.close({ timeoutMs: closeTimeoutMs })
  }

  readonly #move = async (): Promise<void> => {
    const { random } = this.#process
    const { brokerIds, minReplicas } = this.#options
    const count = minReplicas + random.below(brokerIds.length - minReplicas + 1)
    const first = random.below(brokerIds.length)
    const replicas = [...brokerIds.slice(first), ...brokerIds.slice(0, first)].slice(0, count)
    await this.#admin.alterPartitionReassignments([{ ...this.#anyPartition(), replicas }], {
      timeoutMs,
    })
  }

  readonly #cancel = async (): Promise<void> => {
    const partitions = await this.#admin.listPartitionReassignments(undefined, { timeoutMs })
    const ended = partitions.map(({ topic, partition }) => ({ topic, partition, replicas: null }))
    await this.#admin.alterPartitionReassignments(ended, { timeoutMs })
  }

  readonly #elect = async (): Promise<void> => {
    await this.#admin.electLeaders({ partitions: [this.#anyPartition()] }, { timeoutMs })
  }

  #anyPartition(): { readonly topic: string; readonly partition: number } {
    const { random } = this.#process
    const { topic, partitionCount } = this.#options
    // The simulation configures two partitions for the offsets topic.
    if (random.chance(0.3)) return { topic: offsetsTopic, partition: random.below(2) }
    return { topic, partition: random.below(partitionCount) }
  }
}
