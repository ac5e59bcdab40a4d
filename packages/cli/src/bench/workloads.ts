// The benchmark workloads. Each workload connects its clients and tests them with a single
// record. It then returns an object that starts and stops the load.

import type { Buffer } from 'node:buffer'
import { type Clock, Deadline, TimeoutError, untilAborted } from '@klamm/base/env'
import { bytes, type Consumer, type Kafka, KafkaError, type Queue } from '@klamm/client'
import { Backlog } from './backlog.ts'
import type { Ledger } from './ledger.ts'
import type { Meter } from './meter.ts'
import { Pacer } from './pacer.ts'
import { payloads } from './payloads.ts'
import { Receipts } from './receipts.ts'
import { RepeatedRead, Replay } from './replay.ts'
import { idHeader, type LoadSettings } from './settings.ts'

export interface LoadContext {
  readonly kafka: Kafka
  readonly clock: Clock
  readonly settings: LoadSettings
  readonly meter: Meter
  readonly ledger: Ledger | undefined
  /** Disposing of this stack closes the workload's clients. */
  readonly stack: AsyncDisposableStack
  /** Aborted when the run is interrupted or has failed. */
  readonly signal: AbortSignal
  /** Ends the run with an error. Called when a client has failed permanently. */
  readonly fail: (error: unknown) => void
}

export type Load = Pick<Pacer, 'start' | 'stop' | 'isIdle' | 'abandon'>

export const workloads: Readonly<
  Record<LoadSettings['workload'], (context: LoadContext) => Promise<Load>>
> = {
  produce,
  consume,
  latency,
  queue,
  replay,
}

/** Close without waiting: records still in flight after the run have already been counted. */
const immediately = { timeoutMs: 0 }
/** A fetch at the end of a partition waits for `maxWaitMs`, which delays the next pass. */
const rereading = { fromBeginning: true, maxWaitMs: 5 }
/** `consume` fills its topic with batches like those of a busy producer. */
const [fillBatchBytes, fillBatchesPerSend] = [128 * 1_024, 12]
/** The limits of one `addBulk` that ages a queue, and a delay that outlasts every run. */
const ageing = { jobs: 1_000, bytes: 2 ** 20, delay: 7 * 86_400_000 }

async function produce(context: LoadContext): Promise<Load> {
  const { clock, settings, meter } = context
  const { fillRecords = 0 } = settings
  const producer = openProducer(context)
  const value = payloads(settings)
  const send = (sent: number, count: number) => {
    const first = fillRecords + sent
    const messages = range(first, count).map(sequence => ({
      key: keyOf(settings, sequence),
      value: value(sequence),
      headers: headersOf(context, sequence),
    }))
    return tracked(context, first, count, producer.send({ topic: settings.name, messages }))
  }
  await runWithTimeout(context, 'sending the first record', signal =>
    producer.send(
      { topic: settings.name, messages: [{ key: keyOf(settings, 0), value: value(0) }] },
      { signal },
    ),
  )
  const pacer = new Pacer(clock, settings, meter, { isEndToEnd: false, send })
  if (fillRecords === 0) return pacer
  await fill(context, fillRecords)
  return withBacklog(context, pacer)
}

/** Adds consumers that read the topic from its beginning when the warm-up ends. */
function withBacklog(context: LoadContext, pacer: Pacer): Load {
  const { name, partitions } = context.settings
  const admin = context.stack.use(context.kafka.admin())
  const logStarts = async () =>
    (await admin.fetchTopicOffsets(name)).filter(each => partitions.includes(each.partition))
  const backlog = new Backlog(
    { ...context, logStarts },
    openConsumers(context, { fromBeginning: true }),
  )
  return {
    get isIdle() {
      return pacer.isIdle
    },
    abandon: message => pacer.abandon(message),
    start() {
      pacer.start()
      backlog.startAfter(context.settings.warmUpMs)
    },
    stop() {
      pacer.stop()
      context.meter.backlog(backlog.stop())
    },
  }
}

/** Reads this thread's partitions to their end, again and again. */
async function consume(context: LoadContext): Promise<Load> {
  const { settings, meter } = context
  if (settings.fillRecords) await fill(context, settings.fillRecords)
  const consumer = openConsumer(context, rereading)
  await runWithTimeout(context, 'connecting', limit => consumer.connect({ signal: limit }))
  const reader = new RepeatedRead(context, consumer, (count, size) => meter.completed(count, size))
  return { isIdle: true, abandon() {}, start: () => reader.start(), stop: () => reader.stop() }
}

async function replay(context: LoadContext): Promise<Load> {
  const reader = new Replay(context, openConsumer(context, rereading))
  return { isIdle: true, abandon() {}, start: () => reader.start(), stop: () => reader.stop() }
}

async function fill(context: LoadContext, fillRecords: number): Promise<void> {
  const { name: topic, partitions, recordBytes, keys } = context.settings
  const producer = openProducer(context)
  const value = payloads(context.settings)
  const perBatch = Math.min(Math.ceil(fillBatchBytes / recordBytes), 1_000)
  const perSend = recordBytes > fillBatchBytes ? 1 : fillBatchesPerSend * perBatch
  for (let first = 0; first < fillRecords; first += perSend) {
    const messages = range(first, Math.min(perSend, fillRecords - first)).map(sequence => ({
      key: keyOf(context.settings, sequence),
      partition: keys ? undefined : partitions[Math.floor(sequence / perBatch) % partitions.length],
      value: value(sequence),
      headers: headersOf(context, sequence),
    }))
    await runWithTimeout(context, 'filling the topic', signal =>
      tracked(context, first, messages.length, producer.send({ topic, messages }, { signal })),
    )
  }
}

/**
 * Measures the time from `producer.send` until the handler of every group has received the record.
 * Each record is identified by its key, or by a header if the settings have `keys`.
 */
async function latency(context: LoadContext): Promise<Load> {
  const { clock, settings, meter, fail } = context
  const { name: topic, partitions, keys } = settings
  const producer = openProducer(context)
  const consumers = openConsumers(context, {})
  const receipts = consumers.length > 1 ? new Receipts(consumers.length) : undefined
  const value = payloads(settings)
  const prefix = `${settings.id}:`
  const send = (first: number, count: number) => {
    const messages = range(first, count).map(sequence => ({
      key: keyOf(settings, sequence) ?? `${prefix}${sequence}`,
      headers: keys ? { [idHeader]: `${prefix}${sequence}` } : undefined,
      value: value(sequence),
      partition: partitions[(keys ? sequence % keys : sequence) % partitions.length],
    }))
    const sending = producer.send({ topic, messages })
    if (receipts !== undefined) {
      receipts.expect(first, count)
      sending.catch(() => receipts.forget(first, count))
    }
    return tracked(context, first, count, sending)
  }
  const pacer = new Pacer(clock, settings, meter, { isEndToEnd: true, send })
  for (const [group, consumer] of consumers.entries()) {
    const running = consumer.run({
      eachBatch({ messages }) {
        for (const message of messages) {
          const id = keys ? `${message.headers.get(idHeader)}` : message.key?.toString('latin1')
          if (!id?.startsWith(prefix)) continue
          const sequence = Number(id.slice(prefix.length))
          if (receipts?.receive(sequence, group) ?? true) pacer.markComplete(sequence)
        }
      },
    })
    running.catch(fail)
  }
  await runWithTimeout(context, 'sending the first record', async signal => {
    await Promise.all(consumers.map(consumer => consumer.joined({ signal })))
    const messages = [
      { key: keyOf(settings, 0) ?? settings.id, value: value(0), partition: partitions[0] },
    ]
    await producer.send({ topic, messages }, { signal })
  })
  return pacer
}

/**
 * Measures the time from adding a job until its (empty) handler starts, until the `add` is
 * acknowledged, and until the job is completed. Each job is identified by its name.
 */
async function queue(context: LoadContext): Promise<Load> {
  const { kafka, clock, settings, meter, ledger, stack, signal, fail } = context
  const jobs = await kafka.queue(settings.name, { create: false, data: bytes(), signal })
  stack.defer(() => jobs.close(immediately))
  const value = payloads(settings)
  await age(context, jobs, value(0))
  const send = (first: number, count: number) => {
    const added = range(first, count).map(each => ({ name: `${each}`, data: value(each) }))
    return tracked(context, first, count, jobs.addBulk(added))
  }
  const pacer = new Pacer(clock, settings, meter, { isEndToEnd: true, hasJobStages: true, send })
  const firstJob = Promise.withResolvers<void>()
  const worker = jobs.worker(
    async ({ name }) => {
      if (name === 'first') firstJob.resolve()
      const sequence = Number(name)
      if (Number.isNaN(sequence)) return
      ledger?.find(sequence)
      pacer.markComplete(sequence)
    },
    { concurrency: settings.concurrency },
  )
  worker.on('completed', ({ name }) => pacer.markFinished(Number(name)))
  // Give the worker time to leave its group, because the queue cannot be deleted until it has.
  stack.defer(() => worker.close({ timeoutMs: 1_000 }))
  worker.on('error', error => {
    if (KafkaError.is(error) && error.fatal) fail(error)
    else meter.failed(error, 1)
  })
  await runWithTimeout(context, 'running the first job', async limit => {
    limit.addEventListener('abort', () => firstJob.reject(limit.reason))
    await Promise.all([firstJob.promise, jobs.add('first', value(0), { signal: limit })])
  })
  return pacer
}

/** Gives the queue a history of completed jobs, and as many that are due long after the run. */
async function age(context: LoadContext, jobs: Queue<Uint8Array>, data: Buffer): Promise<void> {
  const { ageJobs = 0, concurrency } = context.settings
  if (ageJobs === 0) return
  const perAdd = Math.min(ageing.jobs, Math.ceil(ageing.bytes / data.length))
  let onRun = (): void => {}
  const worker = jobs.worker(async () => onRun(), { concurrency })
  worker.on('error', context.fail)
  for (let added = 0; added < ageJobs; added += perAdd) {
    const due = range(0, Math.min(perAdd, ageJobs - added)).map(() => ({ name: 'aged', data }))
    const delayed = due.map(job => ({ ...job, opts: { delay: ageing.delay } }))
    const allRun = Promise.withResolvers<void>()
    let left = due.length
    onRun = () => {
      if (--left === 0) allRun.resolve()
    }
    await runWithTimeout(context, 'ageing the queue', signal =>
      untilAborted(
        Promise.all([jobs.addBulk([...due, ...delayed], { signal }), allRun.promise]),
        signal,
      ),
    )
  }
  await worker.close({ timeoutMs: context.settings.timeoutMs })
}

function keyOf({ keys }: LoadSettings, sequence: number): string | null {
  return keys === undefined ? null : `key-${sequence % keys}`
}

/** Identifies a record for the ledger. A key would change how records are batched. */
function headersOf({ ledger, settings }: LoadContext, sequence: number) {
  return ledger && { [idHeader]: `${settings.id}:${sequence}` }
}

/** Enters the records in the ledger once they are acknowledged. */
function tracked(
  { ledger }: LoadContext,
  first: number,
  count: number,
  sending: Promise<unknown>,
): Promise<unknown> {
  return ledger === undefined ? sending : sending.then(() => ledger.acknowledge(first, count))
}

function openProducer({ kafka, settings: { acks, compression }, stack }: LoadContext) {
  const producer = kafka.producer({ acks, compression, allowAutoTopicCreation: false })
  stack.defer(() => producer.close(immediately))
  return producer
}

/** One consumer for each group, or a single one without a group. */
function openConsumers(
  context: LoadContext,
  options: { readonly fromBeginning?: boolean },
): Consumer[] {
  const { groupIds } = context.settings
  if (groupIds === undefined) return [openConsumer(context, options)]
  const consumers = groupIds.map(groupId => openConsumer(context, { ...options, groupId }))
  // Wait for the last commits, which would otherwise create a group again after its deletion.
  context.stack.defer(async () => {
    await Promise.allSettled(consumers.map(consumer => consumer.close({ timeoutMs: 1_000 })))
  })
  return consumers
}

/** The partitions are assigned manually, so that a thread receives the records that it has sent. */
function openConsumer(
  { kafka, settings, stack }: LoadContext,
  options: {
    readonly fromBeginning?: boolean
    readonly maxWaitMs?: number
    readonly groupId?: string
  },
): Consumer {
  const partitions = settings.partitions.map(partition => ({ topic: settings.name, partition }))
  // A run reads to the high watermark, which an open transaction in the topic must not prevent.
  const consumer = kafka.consumer({ ...options, partitions, isolationLevel: 'read_uncommitted' })
  stack.defer(() => consumer.close(immediately))
  return consumer
}

async function runWithTimeout(
  { clock, settings, signal }: LoadContext,
  what: string,
  work: (signal: AbortSignal) => Promise<unknown>,
): Promise<void> {
  using deadline = new Deadline(clock, settings.timeoutMs, what, signal)
  signal.throwIfAborted()
  try {
    await work(deadline.signal)
  } catch (error) {
    const { reason } = deadline.signal
    if (!(reason instanceof TimeoutError)) throw error
    const message = `${settings.name}: ${reason.message} (--timeout); check \`klamm cluster health\``
    throw new KafkaError('ERR_REQUEST_TIMEOUT', message)
  }
}

function range(first: number, count: number): number[] {
  const numbers = new Array<number>(count)
  for (let i = 0; i < count; i++) numbers[i] = first + i
  return numbers
}
