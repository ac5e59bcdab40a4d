// Reads like a client that ignores leader epochs (KafkaJS): it uses the leader from the latest
// metadata response, which may come from an isolated broker. On OFFSET_OUT_OF_RANGE such a client
// resets its position and commits it. So no broker may return that error for an offset that a
// client can have seen, or report a log end before that offset (REP-12).

import { errorNameOf, Fetch, ListOffsets, zeroUuid } from '@klamm/protocol'
import type { Checkers } from '../checkers/checkers.ts'
import { demand } from '../violation.ts'
import { type BrokerAddress, RawClient, type RawClientOptions } from './raw-client.ts'

export interface RawReaderOptions extends RawClientOptions {
  readonly topic: string
  readonly checkers: Pick<Checkers, 'toldEnd'>
}

const meanPauseMs = 200
const latest = -1

export class RawReader {
  readonly #options: RawReaderOptions
  readonly #client: RawClient
  #isStopped = false
  #loop: Promise<void> | undefined
  readonly failures: unknown[] = []

  constructor(options: RawReaderOptions) {
    this.#options = options
    this.#client = new RawClient({ ...options, isForgetful: true })
  }

  start(): void {
    this.#loop = this.#run().catch((error: unknown) => {
      this.failures.push(error)
    })
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#loop
    this.#client.close()
  }

  async #run(): Promise<void> {
    const { env, random, topic, checkers } = this.#options
    while (!this.#isStopped) {
      await env.clock.sleep(-Math.log(1 - random.float()) * meanPauseMs)
      const found = await this.#client.topic(topic)
      if (found === undefined || found.leaders.size === 0) continue
      const [partition, leader] = random.pick([...found.leaders])
      const known = checkers.toldEnd(found.topicId, partition)
      if (random.chance(0.5)) await this.#fetch(leader, partition, known)
      else await this.#listEnd(leader, partition, known)
    }
  }

  async #fetch(leader: BrokerAddress, partition: number, known: number): Promise<void> {
    const wanted = {
      partition,
      currentLeaderEpoch: -1,
      fetchOffset: known,
      lastFetchedEpoch: -1,
      logStartOffset: -1,
      partitionMaxBytes: 1_000,
      replicaDirectoryId: zeroUuid,
      highWatermark: -1,
    }
    const response = await this.#client.ask(leader, connection =>
      connection.request(Fetch, 11, {
        clusterId: null,
        replicaId: -1,
        replicaState: { replicaId: -1, replicaEpoch: -1 },
        maxWaitMs: 0,
        minBytes: 0,
        maxBytes: 1_000,
        isolationLevel: 0,
        sessionId: 0,
        sessionEpoch: -1,
        topics: [{ topic: this.#options.topic, topicId: zeroUuid, partitions: [wanted] }],
        forgottenTopicsData: [],
        rackId: '',
      }),
    )
    const answer = response?.responses[0]?.partitions[0]
    if (answer === undefined || errorNameOf(answer.errorCode) !== 'OFFSET_OUT_OF_RANGE') return
    // The error is legitimate only if the offset has been deleted in the meantime.
    demand('REP-12', known < answer.logStartOffset, () => {
      const { host } = leader
      return `${host} returned OFFSET_OUT_OF_RANGE for offset ${known} of partition ${partition}`
    })
  }

  async #listEnd(leader: BrokerAddress, partition: number, known: number): Promise<void> {
    const question = { partitionIndex: partition, currentLeaderEpoch: -1, timestamp: latest }
    const response = await this.#client.ask(leader, connection =>
      connection.request(ListOffsets, 2, {
        replicaId: -1,
        isolationLevel: 0,
        topics: [{ name: this.#options.topic, partitions: [question] }],
        timeoutMs: 0,
      }),
    )
    const answer = response?.topics[0]?.partitions[0]
    if (answer?.errorCode !== 0) return
    demand('REP-12', answer.offset >= known, () => {
      const { host } = leader
      return `${host} returned end offset ${answer.offset} of partition ${partition} after ${known}`
    })
  }
}
