// Puts load on a topic with several client libraries. Each runs producers and a consumer group
// whose members join and leave. All of their operations are recorded.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Random } from '@klamm/base'
import { Auditor } from './auditor.ts'
import type { Place, RecordedClient, RecordedProducer } from './clients/client.ts'
import { kafkaJs } from './clients/kafkajs.ts'
import { klamm } from './clients/klamm.ts'
import { platformatic } from './clients/platformatic.ts'

export interface MixedLoadOptions extends Place {
  readonly partitionCount: number
  readonly random: Random
  /** The number of records per send. Each send goes to one partition. */
  readonly recordsPerCall: number
  /** The pause after each send. The default of 0 gives full load. */
  readonly sendPauseMs?: number
  /** The maximum lifetime of a group member, in ms. This option is read again for each member. */
  readonly maxLifeMs: number
  /**
   * Whether members may stop without leaving the group, which then waits for the session timeout.
   */
  readonly membersVanish: boolean
  /** Default: all other clients. Klamm's own client always takes part. */
  readonly otherClients?: readonly RecordedClient[]
  /** Whether the topic is compacted; see `Compact`. */
  readonly isCompacted?: boolean
  readonly onAcked?: (partition: number, client: string) => void
}

/** The number of concurrent sends per partition for Klamm's client, which preserves their order. */
const callsAtOnce = 4
const membersPerGroup = 2
const auditPauseMs = 250
/** The pause after another library's client has failed. */
const calmMs = 500

export class MixedLoad {
  readonly #options: MixedLoadOptions
  readonly #others: readonly RecordedClient[]
  readonly #stopping = new AbortController()
  #over: Promise<readonly PromiseSettledResult<void>[]> = Promise.resolve([])
  ackedCount = 0
  /** The errors of the sends that failed in Klamm's client. */
  readonly givenUp: string[] = []

  constructor(options: MixedLoadOptions) {
    this.#options = options
    this.#others = options.otherClients ?? [kafkaJs, platformatic]
  }

  start(): void {
    const { recorder, topic, partitionCount, isCompacted = false } = this.#options
    if (isCompacted) {
      const admin = recorder.process('admin')
      admin.compact(Array.from({ length: partitionCount }, (_, i) => `${topic}-${i}`))
      admin.end()
    }
    const members = Array.from({ length: membersPerGroup }, () => this.#clients).flat()
    this.#over = Promise.allSettled([
      this.#sendWithKlamm(),
      ...this.#others.map(client => this.#sendWith(client)),
      ...members.map(client => this.#consumeWith(client)),
      this.#audit(),
    ])
  }

  /** Resolves when all producers and consumers have stopped. Rejects if Klamm's client failed. */
  async stop(): Promise<void> {
    this.#stopping.abort()
    for (const result of await this.#over) if (result.status === 'rejected') throw result.reason
  }

  /** Reads the whole topic and resolves with the number of records. */
  async readAll(): Promise<number> {
    await using auditor = new Auditor(this.#options)
    for (const client of this.#clients) await auditor.committed(this.#groupOf(client))
    return await auditor.readAll()
  }

  get #clients(): readonly RecordedClient[] {
    return [klamm, ...this.#others]
  }

  #groupOf({ name }: RecordedClient): string {
    return `${name}-${this.#options.topic}`
  }

  get #isStopping(): boolean {
    return this.#stopping.signal.aborted
  }

  async #sendWithKlamm(): Promise<void> {
    const { partitionCount } = this.#options
    const producer = await klamm.producer(this.#options)
    const sendTo = async (partition: number): Promise<void> => {
      while (!this.#isStopping) {
        const failure = await this.#send(klamm, producer, partition)
        if (failure !== undefined) this.givenUp.push(failure)
      }
    }
    const calls = Array.from({ length: partitionCount * callsAtOnce }, (_, i) => {
      return sendTo(i % partitionCount)
    })
    await Promise.all(calls)
    await producer.close()
  }

  /** Sends to the partitions round-robin. After a failed send, starts over with a new producer. */
  async #sendWith(client: RecordedClient): Promise<void> {
    let partition = 0
    const send = async (): Promise<void> => {
      const producer = await client.producer(this.#options)
      let failure: string | undefined
      while (failure === undefined && !this.#isStopping) {
        partition = (partition + 1) % this.#options.partitionCount
        failure = await this.#send(client, producer, partition)
      }
      await producer.close()
    }
    while (!this.#isStopping) await this.#tolerate(send)
  }

  async #send(
    { name }: RecordedClient,
    producer: RecordedProducer,
    partition: number,
  ): Promise<string | undefined> {
    const { recordsPerCall, sendPauseMs = 0, onAcked } = this.#options
    const failure = await producer.send(partition, recordsPerCall)
    if (failure !== undefined) return failure.error
    this.ackedCount += recordsPerCall
    onAcked?.(partition, name)
    if (sendPauseMs > 0) await this.#pause(sendPauseMs)
    return undefined
  }

  async #consumeWith(client: RecordedClient): Promise<void> {
    const { random, membersVanish } = this.#options
    const live = async (): Promise<void> => {
      const member = await client.member(this.#options, this.#groupOf(client))
      await this.#pause(this.#options.maxLifeMs * (0.2 + 0.8 * random.float()))
      await member.close({ hurry: membersVanish && random.chance(0.5) })
    }
    while (!this.#isStopping) await (client === klamm ? live() : this.#tolerate(live))
  }

  /** Other libraries' clients may fail. Only the results they received until then are checked. */
  async #tolerate(work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch {
      await this.#pause(calmMs)
    }
  }

  async #audit(): Promise<void> {
    await using auditor = new Auditor(this.#options)
    while (!this.#isStopping) {
      await auditor.ends()
      for (const client of this.#clients) await auditor.committed(this.#groupOf(client))
      await this.#pause(auditPauseMs)
    }
  }

  /** Resolves early if the load is stopped. */
  async #pause(ms: number): Promise<void> {
    await sleep(ms, undefined, { signal: this.#stopping.signal }).catch(() => undefined)
  }
}
