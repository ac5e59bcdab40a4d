// A program that consumes the run's topic with `kafka.shareConsumer`. It accepts, releases and
// rejects messages, throws, is slow, and sometimes lets a lock expire.

import { KafkaError, type ShareConsumer, type ShareMessage } from '@klamm/client'
import type { Checkers } from '../checkers/checkers.ts'
import { idHeader } from '../checkers/log-reading.ts'
import type { ClientProcess, Program } from '../clients/machine.ts'
import { placeKey } from './lock-checker.ts'

/** Ghost state: the decisions of the programs and the brokers' confirmations, by `placeKey`. */
export interface SharingGhost {
  /** The records that a handler has decided to accept or reject. */
  readonly decided: Set<string>
  onConfirmed(key: string): void
}

export interface SharingOptions {
  readonly ghost: SharingGhost
  readonly checkers: Checkers
  readonly groupId: string
  readonly topic: string
  readonly topicId: string
  readonly lockMs: number
}

const failure = new Error('the handler fails on purpose')

export class Sharing implements Program {
  /** After its timeout, `close` waits another second for the brokers. */
  readonly extraCloseMs = 1_000
  readonly #process: ClientProcess
  readonly #options: SharingOptions
  #consumer: ShareConsumer | undefined
  #isCalm = false
  #isClosed = false

  constructor(process: ClientProcess, options: SharingOptions) {
    this.#process = process
    this.#options = options
  }

  async run(): Promise<void> {
    const { kafka, random } = this.#process
    const { groupId, topic } = this.#options
    while (!this.#isClosed) {
      this.#consumer = kafka.shareConsumer({
        groupId,
        topics: [topic],
        renewLocks: random.chance(0.7),
      })
      const eachMessage = (message: ShareMessage): Promise<void> => this.#handle(message)
      const concurrency = random.pick([2, 5, 50])
      await this.#consumer.run({ eachMessage, concurrency }).catch(requireUnreachable)
    }
  }

  calm(): void {
    this.#isCalm = true
  }

  async finish(): Promise<void> {}

  async close(timeoutMs: number): Promise<void> {
    this.#isClosed = true
    await this.#consumer?.close({ timeoutMs })
  }

  async #handle(message: ShareMessage): Promise<void> {
    const { clock, random, spawn } = this.#process
    const { ghost, checkers, topicId, lockMs } = this.#options
    const id = (message.value ?? message.headers.get(idHeader))?.toString('latin1') ?? ''
    spawn(async () => checkers.consumed(topicId, message.partition, message.offset, id))
    if (!this.#isCalm && random.chance(0.2)) {
      await clock.sleep(random.chance(0.1) ? 2 * lockMs * random.float() : 50 * random.float())
    }
    // Each failure doubles a back-off, which would outlast the run.
    const choice = this.#isCalm ? 1 : random.float()
    if (choice < 0.05) throw failure
    if (choice < 0.15) return void message.release({ attempted: choice < 0.12 })
    const key = placeKey(message)
    ghost.decided.add(key)
    const acknowledged = choice < 0.2 ? message.reject() : message.accept()
    spawn(() => acknowledged.then(() => ghost.onConfirmed(key), requireKafkaError))
  }
}

export function requireKafkaError(error: unknown): void {
  if (!KafkaError.is(error) || error.code === 'ERR_INVALID_ARGUMENT') throw error
}

/** A consumer may fail only at its start, while it cannot get the metadata of its topics. */
export function requireUnreachable(error: unknown): void {
  const codes = ['ERR_CONNECTION', 'ERR_REQUEST_TIMEOUT', 'LEADER_NOT_AVAILABLE']
  if (!KafkaError.is(error) || !codes.includes(error.code)) throw error
}
