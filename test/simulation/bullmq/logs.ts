// Reads the events of the queues from their logs, as soon as a leader knows them to be committed.

import { StorageError } from '@klamm/base/env'
import { isControlBatch, readRecords } from '@klamm/protocol'
import { StoreLeader } from '../../../packages/broker/src/jobs/serving/store-leader.ts'
import type { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { batchesOf, type ReadBatch, type Replica } from '../checkers/log-reading.ts'
import { changesOf, numberIn } from '../jobs/stored-rows.ts'
import { method, type Undo } from '../mutations/patching.ts'
import { demand } from '../violation.ts'
import type { Event, History } from './history.ts'

export class Logs implements Disposable {
  commits = 0
  onElected: ((brokerId: number) => void) | undefined
  onCommit: ((brokerId: number) => void) | undefined
  readonly #cluster: SimCluster
  readonly #histories: ReadonlyMap<string, History>
  /** The replicas that have led a queue. No other one learns of a commit first. */
  readonly #replicas = new Set<Replica>()
  readonly #leaders = new WeakSet<StoreLeader>()
  readonly #endOffsets = new Map<string, number>()
  readonly #undo: Undo

  constructor(cluster: SimCluster, histories: ReadonlyMap<string, History>) {
    this.#cluster = cluster
    this.#histories = histories
    const found = this.#found.bind(this)
    this.#undo = method(StoreLeader.prototype, 'view', original => {
      return function <T>(this: StoreLeader, work: (store: StoreLeader['store']) => T) {
        found(this)
        return original.call(this, work) as T
      }
    })
  }

  [Symbol.dispose](): void {
    this.#undo()
  }

  /** Call after every event. */
  read(): void {
    for (const partition of this.#replicas) {
      const { highWatermark, topicName, brokerId } = partition
      const from = this.#endOffsets.get(topicName) ?? 0
      if (highWatermark <= from) continue
      if (!this.#cluster.broker(brokerId)?.partitions.all.includes(partition)) {
        this.#replicas.delete(partition)
        continue
      }
      try {
        for (const batch of batchesOf(partition, from, highWatermark)) this.#take(partition, batch)
      } catch (error) {
        if (!(error instanceof StorageError)) throw error
      }
    }
  }

  #found(leader: StoreLeader): void {
    if (this.#leaders.has(leader)) return
    this.#leaders.add(leader)
    this.#replicas.add(leader.partition)
    this.onElected?.(leader.partition.brokerId)
  }

  #take({ topicName: topic, brokerId }: Replica, batch: ReadBatch): void {
    const { header, bytes, baseOffset, endOffset } = batch
    demand('JOB-1', baseOffset === (this.#endOffsets.get(topic) ?? 0), () => `${topic} has a gap`)
    this.#endOffsets.set(topic, endOffset)
    if (!isControlBatch(header)) return
    this.commits += 1
    const history = this.#histories.get(topic) as History
    const events: Event[] = []
    const text = Buffer.from([...readRecords(bytes, header)][0]?.value ?? []).toString()
    for (const [key, value] of changesOf(text)) {
      // The key has the time and the number of the row's last event. Old rows are logged again.
      const last = key[0] === 'E' && value !== '' ? numberIn(key.slice(8)) : 0
      if (last <= history.events.length + events.length) continue
      const row = JSON.parse(value) as string[][]
      const idOf = (i: number): string => `${numberIn(key)}-${last - row.length + i + 1}`
      events.push(...row.map((fields, i): Event => [idOf(i), fields]))
    }
    history.committed(events)
    this.onCommit?.(brokerId)
  }
}
