// The adders and workers of `queue-load.ts` on a job store. The checks use only the public client:
// they compare what the programs were told and saw with the queue's final listing.

import type { JobInfo, Queue } from '@klamm/client'
import { demand } from '../violation.ts'
import { schedulerId } from './adding.ts'
import { cronData, cronIntervalMs, JobGhost, jobName, queueName } from './job-ghost.ts'
import { queueMachines, settingsOf } from './queue-load.ts'
import type { Consumers, ShareContext } from './share-load.ts'
import type { QueueLoadOptions } from './share-options.ts'

type JobQueue = Queue<string, string | undefined>
type Listed = JobInfo<string, string | undefined>

export async function prepareStore(
  context: ShareContext,
  load: QueueLoadOptions,
): Promise<Consumers> {
  const { kafka, clock, checkers, share } = context
  const settings = settingsOf(context, load)
  const queue: JobQueue = await kafka.queue(queueName, settings)
  const ghost = new JobGhost()
  let listed: readonly Listed[] = []
  let hasScheduler = load.hasCron
  let lastTickMs: number | undefined

  const unfinished = async (): Promise<string | undefined> => {
    lastTickMs ??= clock.wallMs()
    const isOpen = checkers.hasOpenTransaction
    listed = await listAll(queue)
    if (isOpen) return 'a transaction is open'
    if (hasScheduler) {
      if (Math.max(...ticksIn(listed)) < lastTickMs) return 'the cron schedule adds no more jobs'
      await queue.removeJobScheduler(schedulerId)
      hasScheduler = false
      return 'the cron schedule was removed only now'
    }
    const open = listed.find(({ finishedAt }) => finishedAt === undefined)
    if (open !== undefined) return `${nameOf(open)} is ${open.state}`
    const names = new Set(listed.map(nameOf))
    for (const { data, result } of ghost.added.values()) {
      if (result === 'stored' && !names.has(data)) return `${data} was acknowledged, but is missing`
    }
    const { waiting, active, delayed, dead } = await queue.getJobCounts()
    const unlisted = ghost.runs.find(({ name }) => !names.has(name))
    if (unlisted !== undefined) return `${unlisted.name} ran, but is missing`
    const isCounted = dead === listed.filter(({ state }) => state === 'dead').length
    return isCounted && waiting + active + delayed === 0 ? undefined : 'counts and listing differ'
  }

  return {
    rule: 'QUE-1',
    ...queueMachines(context, load, { jobs: ghost, settings }, () => 0),
    delivered: () => ghost.runs.length,
    unfinished,
    checkHistory() {
      checkAdded(ghost, listed)
      for (const job of listed) checkEnd(ghost, job, share.attempts)
      checkOrder(ghost, listed)
    },
  }
}

function checkAdded({ added }: JobGhost, listed: readonly Listed[]): void {
  const [names, ids] = [new Set<string>(), new Set<string>()]
  for (const job of listed) {
    const name = nameOf(job)
    demand('QUE-4', !names.has(name) && !ids.has(job.id), () => `${name} (${job.id}) exists twice`)
    names.add(name)
    ids.add(job.id)
    if (job.data === cronData) continue
    const { result = 'never added', options = {} } = added.get(name) ?? {}
    demand('QUE-6', result === 'stored' || result === 'unknown', () => `${name} was ${result}`)
    const { key, priority = 'normal' } = options
    demand('QUE-4', job.key === key && job.priority === priority, () => {
      return `${name} has the key ${job.key} and the priority ${job.priority}`
    })
  }
  for (const { data, result, options } of added.values()) {
    const hasOriginal = result !== 'duplicate' || ids.has(options.jobId ?? '')
    demand('QUE-4', hasOriginal, () => `${data} was dropped, but no job has its id`)
  }
  const ticks = ticksIn(listed)
  for (const [i, tick] of ticks.entries()) {
    const expected = ticks[0]! + i * cronIntervalMs
    demand('QUE-4', tick === expected, () => `the tick at ${expected} is missing`)
  }
}

function checkEnd(ghost: JobGhost, job: Listed, attempts: number): void {
  const [name, { state, attemptsMade }] = [nameOf(job), job]
  const runs = ghost.runs.filter(run => run.name === name)
  const cancellation = ghost.added.get(name)?.cancellation ?? 'none'
  const reasons: Partial<Record<Listed['state'], boolean>> = {
    completed: runs.some(run => run.returnedAt !== undefined && run.attemptsMade === attemptsMade),
    dead: attemptsMade >= attempts || ghost.unrecoverable.has(name),
    cancelled: cancellation !== 'none',
  }
  const told = (what: string) => () => `${name} is ${state} after ${attemptsMade} failures, ${what}`
  demand('QUE-1', reasons[state] ?? true, told('without a reason'))
  demand('QUE-3', state === 'completed' || !ghost.confirmedAt.has(name), told('but had completed'))
  // A paused worker can start an old attempt at any time, so attempts are compared, not times.
  const last = Math.max(-1, ...runs.map(run => run.attemptsMade))
  demand('QUE-3', job.finishedAt === undefined || last <= attemptsMade, told('but ran again'))
  const isStopped = state === 'cancelled' && last < attemptsMade
  demand('QUE-6', cancellation !== 'removed' || isStopped, told('but cancel had removed it'))
}

/** A job starts only after the handlers of the completed jobs before it have returned. */
function checkOrder({ added, runs }: JobGhost, listed: readonly Listed[]): void {
  const completed = new Set(listed.filter(({ state }) => state === 'completed').map(nameOf))
  const previous = new Map<string, readonly [name: string, returnedAt: number]>()
  for (const { data, sequence, result } of added.values()) {
    const startedAt = runs.findIndex(({ name }) => name === data)
    if (sequence === undefined || result !== 'stored' || startedAt < 0) continue
    const [before, returnedAt = 0] = previous.get(sequence) ?? []
    demand('QUE-5', returnedAt <= startedAt, () => `${data} started before ${before} had ended`)
    const returns = runs.flatMap(run => (run.name === data ? (run.returnedAt ?? []) : []))
    if (completed.has(data)) previous.set(sequence, [data, Math.min(...returns)])
  }
}

async function listAll(queue: JobQueue, cursor?: string): Promise<readonly Listed[]> {
  const page = await queue.getJobs({ limit: 1_000, cursor })
  return page.cursor === undefined ? page.jobs : page.jobs.concat(await listAll(queue, page.cursor))
}

function ticksIn(listed: readonly Listed[]): number[] {
  const ticks = listed.filter(({ data }) => data === cronData)
  return ticks.map(({ id }) => Number(id.split(':').at(-1))).sort((a, b) => a - b)
}

function nameOf({ id, data = '' }: Listed): string {
  return jobName(id, data)
}
