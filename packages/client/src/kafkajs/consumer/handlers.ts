// Runs KafkaJS handlers on the batches of Klamm's own consumer. The steps before and after each
// handler call are the same as in KafkaJS, and in the same order.

import {
  type BatchContext,
  type InternalRunOptions,
  tracesMessages,
} from '../../consumer/delivery/run-loop.ts'
import type { Batch as OurBatch } from '../../consumer/message.ts'
import { KafkaError } from '../../errors.ts'
import type { ConsumerPayloads } from '../event-payloads.ts'
import { type Batch, kafkaBatch } from '../messages.ts'
import { ActiveBatch, type WorkDependencies } from './active-batch.ts'
import type { EachBatchHandler, EachMessageHandler } from './run-config.ts'
import { StuckHandlers } from './stuck-handlers.ts'

type Handle = (batch: OurBatch, work: ActiveBatch, given: Batch) => Promise<void>

export function runOptions(deps: WorkDependencies): InternalRunOptions<Buffer, Buffer> {
  const { eachMessage, eachBatch, partitionsConsumedConcurrently: concurrency } = deps.config
  const handle =
    eachMessage === undefined ? eachBatchRunner(deps, eachBatch) : eachMessageRunner(eachMessage)
  const stuck = new StuckHandlers(deps.core)
  return {
    concurrency,
    [tracesMessages]: eachMessage !== undefined,
    eachBatchAutoResolve: false,
    eachBatch: (batch, context) => onBatch(deps, stuck, handle, batch, context),
  }
}

async function onBatch(
  deps: WorkDependencies,
  stuck: StuckHandlers,
  handle: Handle,
  batch: OurBatch,
  context: BatchContext,
): Promise<void> {
  const { clock, events } = deps
  const work = new ActiveBatch(deps, batch, context)
  const given = kafkaBatch(batch)
  const startedMs = clock.monotonicMs()
  events.emit('consumer.start_batch_process', eventPayload(given))
  const unwatch = stuck.watch(work, batch.topic, batch.partition)
  try {
    await handle(batch, work, given)
    const duration = clock.monotonicMs() - startedMs
    events.emit('consumer.end_batch_process', { ...eventPayload(given), duration })
  } catch (error) {
    throw isUnrecoverable(error) ? fatal(error) : error
  } finally {
    unwatch()
    work.commitInBackground()
  }
}

/**
 * Returns a function that calls `eachMessage` for each message of a batch. That function stops
 * early if the partition is paused or revoked, or after a seek.
 */
function eachMessageRunner(eachMessage: EachMessageHandler): Handle {
  return async (ours, work, { topic, partition, messages }) => {
    const { heartbeat, pause } = work
    for (const [index, message] of messages.entries()) {
      if (!work.canContinue()) return
      await work.traced(index, () => eachMessage({ topic, partition, message, heartbeat, pause }))
      if (work.wasToldToStop) return
      work.resolve(ours.messages[index]?.offset ?? ours.lastOffset)
      await work.messageDone()
    }
  }
}

function eachBatchRunner(
  { config, progress }: WorkDependencies,
  eachBatch?: EachBatchHandler,
): Handle {
  const { eachBatchAutoResolve = true } = config
  // A call counts, not a read: programs copy KafkaJS's list of all fields, and use few of them.
  let hasResolved = false
  return async (ours, work, batch) => {
    await eachBatch?.({
      batch,
      resolveOffset: offset => {
        hasResolved = true
        work.resolve(Number(offset))
      },
      heartbeat: work.heartbeat,
      pause: work.pause,
      commitOffsetsIfNecessary: offsets => work.commitIfNecessary(offsets),
      uncommittedOffsets: () => progress.uncommitted(),
      isRunning: () => work.isRunning(),
      isStale: () => work.isStale(),
    })
    const mayHaveGivenUp = work.wasToldToStop || (hasResolved && !work.canContinue())
    if (eachBatchAutoResolve && !mayHaveGivenUp) work.resolve(ours.lastOffset)
  }
}

const unrecoverableNames = ['RangeError', 'ReferenceError', 'SyntaxError', 'TypeError']

/**
 * Whether KafkaJS would not retry a handler that threw this error. That is the case for programming
 * errors, such as TypeError, and for errors with `retriable: false`.
 */
export function isUnrecoverable(error: unknown): boolean {
  if (typeof error !== 'object' || error === null) return false
  const { retriable, name } = error as { readonly retriable?: unknown; readonly name?: unknown }
  return retriable === false || unrecoverableNames.includes(`${name}`)
}

function fatal(cause: unknown): KafkaError {
  return new KafkaError('ERR_HANDLER', String(cause), { cause, fatal: true })
}

function eventPayload(batch: Batch): ConsumerPayloads['consumer.start_batch_process'] {
  return {
    topic: batch.topic,
    partition: batch.partition,
    highWatermark: batch.highWatermark,
    offsetLag: batch.offsetLag(),
    offsetLagLow: batch.offsetLagLow(),
    batchSize: batch.messages.length,
    firstOffset: batch.firstOffset() ?? '',
    lastOffset: batch.lastOffset(),
  }
}
