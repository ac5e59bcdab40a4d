// A share consumer that behaves like Java's and librdkafka's with their defaults: it requests 500
// records, renews no lock, and sends only heartbeats while its application works.

import {
  ApiVersions,
  acknowledgeTypes,
  errorNameOf,
  headerText,
  readRecords,
  ShareFetch,
  ShareGroupHeartbeat,
  splitBatches,
} from '@klamm/protocol'
import { RawConnection } from '../raw/raw-connection.ts'
import type { StoreCluster } from './store-cluster.ts'

export interface Delivery {
  readonly id: string
  readonly offset: number
  readonly header: (name: string) => string | undefined
}

export type Verdict = readonly [Delivery, keyof typeof acknowledgeTypes]

export function bytesOf(records: Uint8Array | readonly Uint8Array[] | null | undefined): Buffer {
  return Buffer.concat([records ?? []].flat())
}

export function connect(site: StoreCluster, topic: string, clientId?: string) {
  const host = `broker-${(site.leader(topic) ?? site.leader())?.brokerId}`
  const { signal } = new AbortController()
  return RawConnection.open(site.env.network, { kind: 'tcp', host, port: 9092 }, signal, clientId)
}

/** The cluster must have one partition of `__consumer_offsets`, and the queue one partition. */
export class KafkaMember {
  readonly #site: StoreCluster
  readonly #queue: string
  readonly #id: string
  readonly #leader: Promise<RawConnection>
  #epoch = 0
  #isFrozen = false

  /** `id` is both its member id and its client id. */
  constructor(site: StoreCluster, queue: string, id: string) {
    this.#site = site
    this.#queue = queue
    this.#id = id
    this.#leader = connect(site, queue, id)
    void this.#sendHeartbeats()
  }

  async stateSoftware(clientSoftwareName: string): Promise<void> {
    const body = { clientSoftwareName, clientSoftwareVersion: '1', clusterId: null, nodeId: -1 }
    await (await this.#leader).request(ApiVersions, 3, { ...body, klammUnordered: false })
  }

  /** Its connections stay open, as when its machine has lost power. */
  freeze(): void {
    this.#isFrozen = true
  }

  async kill(): Promise<void> {
    this.freeze()
    ;(await this.#leader).close()
  }

  async poll(verdicts: readonly Verdict[] = [], maxRecords = 500): Promise<Delivery[]> {
    const acknowledgementBatches = verdicts.map(([{ offset }, type]) => ({
      ...{ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [acknowledgeTypes[type]] },
      ...{ klammError: null, klammNotAttempted: false, klammNeedsDeadLetter: false },
    }))
    const { topicId } = this.#site.leader(this.#queue)!
    const { responses } = await (await this.#leader).request(ShareFetch, 1, {
      ...{ groupId: this.#queue, memberId: this.#id, shareSessionEpoch: this.#epoch++ },
      ...{ maxWaitMs: 20_000, minBytes: 1, maxBytes: 1 << 20, maxRecords, batchSize: maxRecords },
      ...{ shareAcquireMode: 0, isRenewAck: false, klammMaxSuspicion: -1, forgottenTopicsData: [] },
      topics: [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }],
    })
    return splitBatches(bytesOf(responses[0]?.partitions[0]?.records))
      .flatMap(batch => [...readRecords(batch)])
      .map(({ offset, headers }) => {
        const header = (name: string) => headerText(headers, name)
        return { id: header('klamm.id') ?? '', offset, header }
      })
  }

  async #sendHeartbeats(): Promise<void> {
    const [site, groupId] = [this.#site, this.#queue]
    // This creates the coordinator's topic.
    await site.admin.fetchOffsets({ groupId: 'any' })
    const coordinator = await connect(site, '__consumer_offsets')
    for (let memberEpoch = 0; !this.#isFrozen; await site.env.clock.sleep(5_000)) {
      const member = { groupId, memberId: this.#id, memberEpoch, rackId: null }
      const request = { ...member, subscribedTopicNames: [groupId] }
      const response = await coordinator.request(ShareGroupHeartbeat, 1, request)
      if (errorNameOf(response.errorCode) === 'NONE') memberEpoch = response.memberEpoch
    }
  }
}
