// Checks after a run that the cluster still has everything that it acknowledged: reads the whole
// topic, or runs the jobs that are left in the queues.

import { untilAborted } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import { bytes, type Kafka } from '@klamm/client'
import { cleanupDoubtOf, type Ledger, type LedgerData, type Loss, lossOf } from './ledger.ts'
import { idHeader, type LoadSettings } from './settings.ts'

export interface CheckedThread {
  readonly settings: Pick<
    LoadSettings,
    'workload' | 'name' | 'id' | 'partitions' | 'concurrency' | 'ageJobs' | 'mayCompact'
  >
  readonly ledger: Ledger
}

export interface LossCheck {
  readonly kafka: Kafka
  readonly threads: readonly CheckedThread[]
  /** Resolves when the cluster has no fault any more. */
  readonly healed: Promise<void>
  /** The check is abandoned when it has made no progress for this long. */
  readonly patienceMs: number
  readonly signal: AbortSignal
}

interface Search extends Pick<LossCheck, 'kafka' | 'threads' | 'signal'> {
  readonly onProgress: () => void
  /** Closes the search's clients. */
  readonly stack: AsyncDisposableStack
}

const pollMs = 100
/**
 * Missing records are looked for again after this time. A broker that was isolated or paused may
 * have answered the first time as the leader that it no longer is.
 */
const settleMs = 3_000
const immediately = { timeoutMs: 0 }

export async function checkLoss(check: LossCheck): Promise<Loss> {
  const { kafka, threads, healed, patienceMs } = check
  const counts = threads.map(({ ledger }) => ledger.data.counts)
  const stalled = new AbortController()
  const signal = AbortSignal.any([check.signal, stalled.signal])
  const arm = () => nodeClock.setTimer(patienceMs, () => stalled.abort())
  let timer = arm()
  const onProgress = (): void => {
    timer.cancel()
    timer = arm()
  }
  try {
    await using stack = new AsyncDisposableStack()
    await untilAborted(healed, signal)
    const search = { kafka, threads, signal, onProgress, stack }
    if (threads[0]?.settings.workload !== 'queue') {
      await untilAborted(readTopic(search), signal)
      return lossOf(counts)
    }
    const delayed = Promise.all(threads.map(thread => runRemainingJobs(search, thread)))
    return lossOf([...counts, ...(await untilAborted(delayed, signal))])
  } catch (error) {
    if (check.signal.aborted) return lossOf(counts, 'the check was interrupted')
    if (signal.aborted)
      return lossOf(counts, `the check made no progress for ${patienceMs / 1_000} s`)
    return lossOf(counts, (error as Error).message)
  } finally {
    stalled.abort()
    timer.cancel()
  }
}

async function readTopic({ kafka, threads, signal, onProgress, stack }: Search): Promise<void> {
  const topic = threads[0]?.settings.name ?? ''
  const ledgers = new Map(threads.map(({ settings, ledger }) => [settings.id, ledger]))
  const partitions = threads.flatMap(({ settings }) =>
    settings.partitions.map(partition => ({ topic, partition })),
  )
  const admin = stack.use(kafka.admin())
  // A record behind another producer's open transaction is not lost.
  const isolationLevel = 'read_uncommitted'
  const consumer = kafka.consumer({ partitions, fromBeginning: true, isolationLevel })
  stack.defer(() => consumer.close(immediately))
  let read = 0
  const running = consumer.run({
    eachBatch({ messages }) {
      onProgress()
      read += messages.length
      for (const { key, headers } of messages) {
        const [id = '', sequence] = `${headers.get(idHeader) ?? key}`.split(':')
        if (sequence !== undefined) ledgers.get(id)?.find(Number(sequence))
      }
    },
  })
  for (const waitMs of [0, settleMs]) {
    await Promise.race([running, nodeClock.sleep(waitMs, signal)])
    await Promise.race([running, consumer.caughtUp({ signal })])
    if (threads.every(({ ledger }) => ledger.data.counts.missing === 0)) return
  }
  const offsets = await admin.fetchTopicOffsets(topic)
  const doubt = cleanupDoubtOf(offsets, read, threads[0]?.settings.mayCompact)
  if (doubt !== undefined) throw new Error(doubt)
}

/** Resolves with the counts of the delayed jobs that aged the queue, which never run. */
async function runRemainingJobs(
  { kafka, signal, onProgress, stack }: Search,
  { settings, ledger }: CheckedThread,
): Promise<LedgerData['counts']> {
  const { name, concurrency, ageJobs = 0 } = settings
  const queue = await kafka.queue(name, { create: false, data: bytes(), signal })
  stack.defer(() => queue.close(immediately))
  const worker = queue.worker(
    async job => {
      onProgress()
      if (/^\d+$/.test(job.name)) ledger.find(Number(job.name))
    },
    { concurrency },
  )
  // An error that lasts stops the progress, which ends the check.
  worker.on('error', () => {})
  for (let isSettled = false; ; await nodeClock.sleep(pollMs, signal)) {
    const { waiting, active, delayed, dead } = await queue.getJobCounts()
    const isMissing = ledger.data.counts.missing > 0
    if (isMissing && waiting + active + Math.max(0, delayed - ageJobs) > 0) continue
    const missing = Math.max(0, ageJobs - delayed)
    if (isSettled || (!isMissing && missing === 0)) {
      if (isMissing && dead > 0) throw new Error('jobs that never ran may be among the dead jobs')
      return { acknowledged: ageJobs, missing, duplicates: 0 }
    }
    await nodeClock.sleep(settleMs, signal)
    isSettled = true
  }
}
