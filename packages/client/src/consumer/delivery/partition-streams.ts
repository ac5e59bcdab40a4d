// Per-partition consumption: yields a separate stream for each assigned partition.

import type { Clock } from '@klamm/base/env'
import { KafkaError } from '../../errors.ts'
import type { Engine } from '../engine.ts'
import type { OwnedPartition } from '../owned-partition.ts'
import type { RecordErrors } from './record-errors.ts'
import { PartitionStream, type StreamSource } from './streams.ts'

/** Implements `Consumer.partitions`: yields one stream per assigned partition. */
export class PartitionStreams<K, V> implements StreamSource<PartitionStream<K, V>> {
  readonly partition = undefined
  readonly #engine: Engine<K, V>
  readonly #recordErrors: RecordErrors
  readonly #clock: Clock
  readonly #signal: AbortSignal | undefined
  readonly #open = new Map<OwnedPartition<K, V>, PartitionStream<K, V>>()
  #waiting: OwnedPartition<K, V>[] = []
  #wake: (() => void) | undefined
  #hasEnded = false

  constructor(
    engine: Engine<K, V>,
    recordErrors: RecordErrors,
    clock: Clock,
    signal: AbortSignal | undefined,
  ) {
    this.#engine = engine
    this.#recordErrors = recordErrors
    this.#clock = clock
    this.#signal = signal
    for (const partition of engine.owned.values()) this.#offer(partition)
    engine.assignment.onOwned = partition => this.#offer(partition)
  }

  take(): PartitionStream<K, V> | undefined {
    for (;;) {
      const partition = this.#waiting.shift()
      if (partition === undefined) return undefined
      if (partition.state !== 'active') continue
      const stream = new PartitionStream(this.#engine.delivery, partition, {
        clock: this.#clock,
        recordErrors: this.#recordErrors,
        handlers: this.#engine.handlers,
        consumer: this.#engine.options,
        // Aborts when the partition is revoked or the consumer stops.
        stopSignal: partition.abort.signal,
        failure: () => this.#engine.failure,
        signal: this.#signal,
        onFatal: error => this.#engine.failed(fatal(error)),
        onEnd: () => this.#ended(partition),
      })
      this.#open.set(partition, stream)
      return stream
    }
  }

  finish(): void {}

  /** Ends all message streams when the iteration over partitions ends. */
  abandon(): void {
    this.#hasEnded = true
    this.#engine.assignment.onOwned = undefined
    // If the consumer is stopping, leave the streams open, because shutdown waits for the
    // application to finish the messages that it is processing.
    if (this.#engine.stopping.signal.aborted) return
    for (const stream of [...this.#open.values()]) stream.end()
  }

  skip(): void {}

  async wait(signal: AbortSignal): Promise<void> {
    if (this.#waiting.length > 0 || signal.aborted) return
    const { promise, resolve } = Promise.withResolvers<void>()
    const onAbort = (): void => resolve()
    signal.addEventListener('abort', onAbort)
    this.#wake = resolve
    await promise
    this.#wake = undefined
    signal.removeEventListener('abort', onAbort)
  }

  #offer(partition: OwnedPartition<K, V>): void {
    // It is offered again when `onPartitionsAssigned` has returned.
    if (partition.fetch.isHeld) return
    // Keep the partition out of the shared queue of ready partitions, because this partition's
    // messages are delivered through its own stream.
    partition.onReady = () => {}
    this.#waiting.push(partition)
    this.#wake?.()
  }

  #ended(partition: OwnedPartition<K, V>): void {
    this.#open.delete(partition)
    partition.onReady = undefined
    if (this.#hasEnded) this.#engine.delivery.ready(partition)
    else if (partition.state === 'active') this.#offer(partition)
  }
}

function fatal(error: unknown): KafkaError {
  if (KafkaError.is(error)) return error
  return new KafkaError('ERR_HANDLER', String(error), { cause: error, fatal: true })
}
