// A client that sends Produce requests to one broker, and records what becomes of each.

import { type Random, zeroUuid } from '@klamm/base'
import { ApiVersions, Produce, type ProduceResponse } from '@klamm/protocol'
import { rawBatch } from '@klamm/protocol/testing'
import { RawConnection } from '../raw/raw-connection.ts'
import { type FaultyCluster, leaderOf, partitions, topics } from './faulty-cluster.ts'

export interface Part {
  readonly topic: string
  readonly partition: number
}

export interface Sent {
  readonly sender: Sender
  readonly parts: readonly Part[]
  /** Undefined while the request waits. */
  outcome?: 'closed' | (Part & { readonly errorCode: number; readonly offset: number })[]
}

const never = new AbortController().signal

export class Sender {
  readonly clientId: string
  readonly brokerId: number
  readonly sent: Sent[] = []
  readonly #cluster: FaultyCluster
  #connection: RawConnection | undefined

  constructor(cluster: FaultyCluster, clientId: string, brokerId: number) {
    this.#cluster = cluster
    this.clientId = clientId
    this.brokerId = brokerId
  }

  /** Lets the broker know the connection's client id. */
  async greet(): Promise<void> {
    const names = { clientSoftwareName: '', clientSoftwareVersion: '' }
    const body = { ...names, clusterId: null, nodeId: -1, klammUnordered: false }
    await (await this.#connected()).request(ApiVersions, 0, body)
  }

  /** With `isPipelined`, a request does not wait for the response to the one before. */
  async send(random: Random, isPipelined: boolean): Promise<void> {
    const { clock } = this.#cluster.env
    const led = partitions.filter(partition => leaderOf(partition) === this.brokerId)
    const all = topics.flatMap(topic => led.map(partition => ({ topic, partition })))
    for (let left = 1 + random.below(5); left > 0; left--) {
      const some = all.filter(() => random.chance(0.4))
      const sent: Sent = { sender: this, parts: some.length > 0 ? some : [random.pick(all)] }
      this.sent.push(sent)
      const done = this.#produce(await this.#connected(), sent)
      if (!isPipelined) await done
      if (random.chance(0.3)) await clock.sleep(random.below(30))
    }
  }

  close(): void {
    this.#connection?.close()
  }

  async #connected(): Promise<RawConnection> {
    if (this.#connection?.isClosed === false) return this.#connection
    const { env, brokers } = this.#cluster
    const address = brokers.address(this.brokerId)
    this.#connection = await RawConnection.open(env.network, address, never, this.clientId)
    return this.#connection
  }

  async #produce(connection: RawConnection, sent: Sent): Promise<void> {
    const topicData = [...Map.groupBy(sent.parts, ({ topic }) => topic)].map(([name, parts]) => ({
      name,
      topicId: zeroUuid,
      partitionData: parts.map(({ partition }) => ({ index: partition, records: [rawBatch()] })),
    }))
    const request = { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData }
    sent.outcome = await connection.request(Produce, 9, request).then(resultsOf, () => 'closed')
  }
}

function resultsOf({ responses }: ProduceResponse): NonNullable<Sent['outcome']> {
  return responses.flatMap(({ name: topic, partitionResponses }) =>
    partitionResponses.map(({ index: partition, errorCode, baseOffset: offset }) => {
      return { topic, partition, errorCode, offset }
    }),
  )
}
