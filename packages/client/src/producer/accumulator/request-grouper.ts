// Groups batches into Produce requests, and limits the requests in flight to each broker.

import { assert } from '@klamm/base'
import type { Acks, Batch, RecordSink } from './batch.ts'
import type { PartitionQueue } from './partition-queue.ts'

/** The batches of one Produce request: at most one per partition, all with the same acks. */
export interface RequestBatches<S extends RecordSink, T> {
  readonly brokerId: number
  readonly acks: Acks
  readonly batches: { readonly queue: PartitionQueue<S, T>; readonly batch: Batch<S, T> }[]
  bytes: number
}

/** Looks up partition leaders in the cached metadata. */
export interface LeaderView {
  leaderOf(
    topic: string,
    partition: number,
  ): { readonly leaderId: number; readonly leaderEpoch: number } | undefined
}

export interface RequestLimits {
  /** Batches of several partitions share a request up to this size. */
  readonly maxRequestBytes: number
  /** Maximum in-flight requests per broker. */
  readonly maxInFlight: number
}

interface BrokerState {
  inFlight: number
  mutedUntilMs: number
}

/** Invariant: at most `maxInFlight` Produce requests are in flight to each broker. */
export class RequestGrouper<S extends RecordSink, T> {
  readonly #limits: RequestLimits
  readonly #brokers = new Map<number, BrokerState>()

  constructor(limits: RequestLimits) {
    this.#limits = limits
  }

  /** The time at which the broker's throttling ends; a time in the past if it is not throttling. */
  mutedUntilMs(brokerId: number): number {
    return this.#broker(brokerId).mutedUntilMs
  }

  /**
   * Returns the Produce request to add the batch to: a request in `leaving` (those about to be
   * sent) that has room, or else a new request. Returns undefined if the broker is at its in-flight
   * limit.
   */
  place(
    batch: Batch<S, T>,
    brokerId: number,
    leaving: RequestBatches<S, T>[],
  ): RequestBatches<S, T> | undefined {
    const { acks } = batch.settings
    for (const shipment of leaving) {
      if (shipment.brokerId !== brokerId || shipment.acks !== acks) continue
      const bytes = shipment.bytes + batch.sink.sizeInBytes
      if (bytes <= this.#limits.maxRequestBytes) return shipment
    }
    const broker = this.#broker(brokerId)
    if (broker.inFlight >= this.#limits.maxInFlight) return undefined
    broker.inFlight += 1
    const shipment: RequestBatches<S, T> = { brokerId, acks, batches: [], bytes: 0 }
    leaving.push(shipment)
    return shipment
  }

  /** Frees a Produce request's in-flight slot once the request has succeeded or failed. */
  done({ brokerId }: RequestBatches<S, T>, mutedUntilMs: number): void {
    const broker = this.#broker(brokerId)
    broker.inFlight -= 1
    broker.mutedUntilMs = Math.max(broker.mutedUntilMs, mutedUntilMs)
    assert(broker.inFlight >= 0, 'the count of in-flight Produce requests became negative')
  }

  #broker(brokerId: number): BrokerState {
    return this.#brokers.getOrInsertComputed(brokerId, () => ({ inFlight: 0, mutedUntilMs: 0 }))
  }
}
