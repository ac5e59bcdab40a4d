// A program that calls `producer.transaction()` and either commits or throws. It may be killed at
// any moment, and the next process on the machine uses the same transactional id.

import { KafkaError, type Producer } from '@klamm/client'
import type { Ghost } from '../checkers/ghost.ts'
import type { ClientProcess, Program } from '../clients/machine.ts'
import { demand } from '../violation.ts'
import type { Place } from './transaction-requests.ts'

export interface TransactingOptions {
  readonly ghost: Ghost
  readonly places: readonly Place[]
  readonly timeoutMs: number
  readonly meanPauseMs: number
}

const abortChance = 0.25
const changedItsMind = new Error('the program aborts its transaction')
/** How long a commit may keep failing after the faults have ended, in ms. */
const maxHealMs = 30_000

export class Transacting implements Program {
  readonly #process: ClientProcess
  readonly #options: TransactingOptions
  #producer: Producer
  #current: Promise<unknown> = Promise.resolve()
  #count = 0
  #isStopped = false

  constructor(process: ClientProcess, options: TransactingOptions) {
    this.#process = process
    this.#options = options
    this.#producer = this.#newProducer()
  }

  async run(): Promise<void> {
    const { clock, random } = this.#process
    while (!this.#isStopped) {
      this.#current = this.#transact(random.chance(abortChance))
      await this.#current
      await clock.sleep(-Math.log(1 - random.float()) * this.#options.meanPauseMs)
    }
  }

  calm(): void {}

  /** Checks that a transaction can commit once all brokers are up. */
  async finish(): Promise<void> {
    const { clock, name } = this.#process
    this.#isStopped = true
    await this.#current
    const endMs = clock.monotonicMs() + maxHealMs
    for (let error = await this.#transact(false); error; error = await this.#transact(false)) {
      const { message } = error
      demand('LIV-P1', clock.monotonicMs() < endMs, () => `${name} cannot commit: ${message}`)
      await clock.sleep(100)
    }
  }

  async close(timeoutMs: number): Promise<void> {
    this.#isStopped = true
    await this.#producer.close({ timeoutMs })
  }

  #newProducer(): Producer {
    const { kafka, machine } = this.#process
    return kafka.producer({
      transactionalId: machine,
      transactionTimeoutMs: this.#options.timeoutMs,
    })
  }

  /** Resolves with the error, unless the transaction committed. */
  async #transact(aborts: boolean): Promise<Error | undefined> {
    const { ghost, places } = this.#options
    const { random, name } = this.#process
    const attempt = ghost.transactions.begin(name)
    try {
      await this.#producer.transaction(async transaction => {
        for (let left = 1 + random.below(4); left > 0; left--) {
          const { topic, topicId, partition } = random.pick(places)
          const order = ++this.#count
          const value = `${attempt.name}/${order}`
          ghost.sent({ value, topicId, partitionIndex: partition, producer: name, order })
          ghost.transactions.sent(attempt, value)
          // A commit must include this record, whether or not the program awaits it.
          attempt.acked.push(value)
          const sent = transaction.enqueue({ topic, partition, key: `${random.below(6)}`, value })
          if (random.chance(0.5)) await sent
        }
        if (aborts) throw changedItsMind
        attempt.mayCommit = true
      })
      attempt.told = 'commit'
      return undefined
    } catch (error) {
      if (error !== changedItsMind && !KafkaError.is(error)) throw error
      if (!KafkaError.is(error) || error.code !== 'ERR_COMMIT_UNKNOWN') attempt.told = 'abort'
      if (KafkaError.is(error) && !this.#isStopped) await this.#replaceIfFenced(error)
      return error as Error
    }
  }

  /** A delayed InitProducerId of an earlier process may fence this producer. */
  async #replaceIfFenced({ code }: KafkaError): Promise<void> {
    if (code !== 'PRODUCER_FENCED') return
    const fenced = this.#producer
    this.#producer = this.#newProducer()
    await fenced.close({ timeoutMs: 0 })
  }
}
