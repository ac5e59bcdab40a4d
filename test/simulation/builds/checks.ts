// Compares the ledger with what an operator sees: the jobs' states, and the warnings of health.

import type { Kafka, Queue } from '@klamm/client'
import { readQueueWarnings } from '../../../packages/inspect/src/health/queues.ts'
import { queueName } from '../definitions/site.ts'
import { demand } from '../violation.ts'
import { subscriptionName, topicName } from './application.ts'
import { type Ledger, textOf, type Work } from './ledger.ts'

const subscription = `${topicName}:${subscriptionName}`

export async function healthOf(kafka: Kafka, name: string): Promise<string[]> {
  await using core = kafka.core()
  await using admin = kafka.admin()
  const { notices = [] } = await admin.describeCluster()
  const warnings = notices.map(({ message }) => message).filter(text => text.includes(name))
  await readQueueWarnings(core, name, warnings)
  return warnings
}

/**
 * Returns what has neither taken effect nor is named in health yet, and throws for what never can.
 * If the running builds handle everything (`isMended`), only orders may still wait.
 */
export async function findOpenWork(
  ledger: Ledger,
  kafka: Kafka,
  queue: Queue,
  isMended: boolean,
): Promise<string | undefined> {
  if (ledger.violation) throw ledger.violation
  const promised = ledger.all.filter(({ id, isExempt }) => id !== undefined && !isExempt)
  const waiting: Work[] = []
  for (const work of promised) {
    if (work.kind !== 'event' && !(await hasTakenEffect(work, queue))) waiting.push(work)
  }
  const events = promised.filter(({ kind, isDone }) => kind === 'event' && !isDone)
  const ticks = [...ledger.dueTicks].filter(id => !ledger.ticks.has(id))
  for (const id of ticks)
    if (isMended || !(await queue.getJob(id))) return `the tick ${id} has not run`
  const [ofQueue, ofEvents] = [
    await healthOf(kafka, queueName),
    await healthOf(kafka, subscription),
  ]
  const left = [...events, ...waiting].find(({ name }) => isMended && name !== 'order')
  if (left) return `${textOf(left)} has not run, although it has a handler: ${ofQueue} ${ofEvents}`
  // An event that its own handler fails is being retried, and the others of its key are behind it.
  if (events[0] && ofEvents.length === 0 && !events.some(({ hasMetBug }) => hasMetBug))
    return `${textOf(events[0])} has not run, and health is silent`
  const counts = ofQueue.map(text => Number(/\b\d+\b/.exec(text) ?? 0))
  if (counts.reduce((sum, count) => sum + count, 0) >= waiting.length + ticks.length)
    return undefined
  return `${[...waiting.map(textOf), ...ticks].join(', ')} wait, but health has only: ${ofQueue}`
}

async function hasTakenEffect(work: Work, queue: Queue): Promise<boolean> {
  const { kind, finished, undone } = work
  demand('DEPLOY-1', kind !== 'order' || undone.size === 0, () => `${textOf(work)} was undone`)
  if (work.isDone && undone.size === 0) return true
  const job = await queue.getJob(work.id ?? '')
  demand('DEPLOY-1', job !== undefined, () => `${textOf(work)} has vanished`)
  if (job?.state !== 'dead' && job?.state !== 'cancelled') return false
  // Nothing is half done, so it waits for a redrive.
  if (job.state === 'dead' && work.hasMetBug && finished.size === 0) return false
  const isUndone = [...finished].every(effect => undone.has(effect))
  demand(
    'DEPLOY-1',
    (kind === 'declined' || kind === 'cancelled') && isUndone,
    () =>
      `${textOf(work)} is ${job.state}, with [${[...undone]}] of [${[...finished]}] undone: ${JSON.stringify(job)}`,
  )
  return true
}
