// A program that keeps switching a topic's cleanup.policy between compact, delete and both, through
// the real admin client.

import { type Admin, KafkaError } from '@klamm/client'
import { demand } from '../violation.ts'
import type { ClientProcess, Program } from './machine.ts'

export interface TuningOptions {
  readonly topic: string
  /** Whether another program calls DeleteRecords, which a compact-only policy forbids. */
  readonly hasDeleter: boolean
}

const meanPauseMs = 1_000
const timeoutMs = 10_000

export class Tuning implements Program {
  readonly #process: ClientProcess
  readonly #topic: string
  readonly #policies: readonly string[]
  readonly #admin: Admin
  #isClosed = false

  constructor(process: ClientProcess, { topic, hasDeleter }: TuningOptions) {
    this.#process = process
    this.#topic = topic
    this.#policies = ['delete', 'compact,delete', ...(hasDeleter ? [] : ['compact'])]
    this.#admin = process.kafka.admin()
  }

  async run(): Promise<void> {
    const { clock, random } = this.#process
    while (!this.#isClosed) {
      await clock.sleep(-Math.log(1 - random.float()) * meanPauseMs)
      if (!this.#isClosed) await this.#change()
    }
  }

  calm(): void {}

  /** Checks that a config change succeeds once all brokers are up. */
  async finish(): Promise<void> {
    this.#isClosed = true
    const error = await this.#change()
    demand('LIV-P1', error === undefined, () => `${this.#process.name}: ${error?.message}`)
  }

  async close(closeTimeoutMs: number): Promise<void> {
    this.#isClosed = true
    await this.#admin.close({ timeoutMs: closeTimeoutMs })
  }

  /** Resolves with the error if it is a `KafkaError`, which faults can cause. */
  async #change(): Promise<KafkaError | undefined> {
    const configs = { 'cleanup.policy': this.#process.random.pick(this.#policies) }
    const resource = { type: 'topic', name: this.#topic, configs } as const
    try {
      await this.#admin.alterConfigs({ resources: [resource] }, { timeoutMs })
      return undefined
    } catch (error) {
      if (!KafkaError.is(error)) throw error
      return error
    }
  }
}
