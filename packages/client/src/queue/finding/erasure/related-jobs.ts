// Follows the data of erased jobs into other jobs: erases children on request, and names the rest.

import {
  type Erased,
  hashOfName,
  type RelatedJob,
  type RelatedPage,
} from '@klamm/protocol/job-erasure'
import type { DescribedJob } from '@klamm/protocol/jobs'
import { statesOf } from '../../cluster/stored-queue.ts'
import { isDenied } from '../../errors/errors.ts'
import type { EraseCall, ErasedStore } from './erase-call.ts'

type OnChild = (topic: string, id: string) => void

/** Calls `erase` for the children to erase. Their rows stay, so a repeated call finds them too. */
export async function followRelated(
  call: EraseCall,
  { leaders, operations }: ErasedStore,
  erased: Erased,
  erase: OnChild,
): Promise<void> {
  await leaders.each(async partition => {
    for (let after: string | undefined; ;) {
      const page = await leaders.query(partition, { op: 'related', ...erased, after })
      if (page.length === 0) return
      after = page.at(-1)?.key
      for (const topic of new Set(page.map(each => each.topic))) {
        const gone = await settle(
          call,
          topic,
          page.filter(each => each.topic === topic),
          erase,
        )
        const keys = gone.map(({ key }) => key)
        if (keys.length > 0) await operations.run(partition, { op: 'forgetRelated', keys })
      }
    }
  })
}

/** Resolves with the rows that are of no more use. */
async function settle(
  call: EraseCall,
  topic: string,
  rows: RelatedPage,
  erase: OnChild,
): Promise<RelatedPage> {
  const { core, options, remaining, children } = call
  const { state } = await statesOf(core, topic, { state: topic }, { signal: options.signal })
  if (state === 'missing') return rows
  const found = await findJobs(call.storeOf(topic), rows)
  const gone: RelatedPage[number][] = []
  for (const row of rows) {
    const { id, is } = row
    if (children.has(`${topic} ${id}`)) continue
    const jobs = found?.filter(job => job.id === id)
    const isGone = jobs?.length === 0
    // A child that is gone may have left a dead letter, or children of its own.
    const isShared = isGone ? row.hasChosenId : jobs?.some(job => !isOwn(row, job, call.erased))
    if (isGone && is === 'result') gone.push(row)
    if (is === 'result') {
      if (!isGone) remaining.add('results', topic, id)
    } else if (jobs === undefined) remaining.add('refused', topic, id)
    else if (options.children && !isShared) {
      children.add(`${topic} ${id}`)
      remaining.dropJob(topic, id)
      erase(topic, id)
    } else if (options.children || !isGone)
      remaining.add(isShared ? 'shared' : 'children', topic, id)
  }
  return gone
}

function isOwn(row: RelatedJob, { parent, rules }: DescribedJob, { by, values }: Erased): boolean {
  if (by !== 'id' && values.includes(rules?.group ?? '')) return true
  if (row.is === 'enqueued') return row.hasChosenId !== true
  return parent !== undefined && hashOfName(parent.id) === row.parentHash
}

/** Undefined if the user may not read the queue. */
async function findJobs(
  { leaders }: ErasedStore,
  rows: RelatedPage,
): Promise<DescribedJob[] | undefined> {
  const found: DescribedJob[] = []
  try {
    await leaders.each(async partition => {
      for (let ids = rows.map(({ id }) => id); ids.length > 0;) {
        const jobs = await leaders.query(partition, { op: 'find', ids })
        found.push(...jobs.filter(job => job !== null))
        ids = ids.slice(jobs.length)
      }
    })
  } catch (error) {
    if (isDenied(error)) return undefined
    throw error
  }
  return found
}
