// Follows the data of erased jobs into other jobs: erases children on request, and names the rest.

import {
  type Erased,
  hashOfName,
  type RelatedJob,
  type RelatedPage,
} from '@klamm/protocol/job-erasure'
import type { DescribedJob } from '@klamm/protocol/jobs'
import { isDenied } from '../../common/errors.ts'
import { statesOf } from '../../common/stored-queue.ts'
import type { EraseCall, ErasedStore } from './erase-call.ts'

type EraseIds = (topic: string, ids: string[]) => Promise<unknown>

/** A row is deleted only after its job, so that a repeated call finds what is left. */
export async function followRelated(
  call: EraseCall,
  { leaders, operations }: ErasedStore,
  erased: Erased,
  erase: EraseIds,
): Promise<void> {
  await leaders.each(async partition => {
    for (let after: string | undefined; ; ) {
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

/** Resolves with the rows whose jobs are gone. */
async function settle(
  call: EraseCall,
  topic: string,
  rows: RelatedPage,
  erase: EraseIds,
): Promise<RelatedPage> {
  const { core, options, remaining, children } = call
  const { state } = await statesOf(core, topic, { state: topic }, { signal: options.signal })
  if (state === 'missing') return rows
  const found = await findJobs(call.storeOf(topic), rows)
  const ids: string[] = []
  const gone: RelatedPage[number][] = []
  for (const row of rows) {
    const { id, is } = row
    if (children.has(`${topic} ${id}`)) continue
    const jobs = found?.filter(job => job.id === id)
    const isShared = jobs?.some(job => !isOwn(row, job, call.erased))
    // A child that is gone may have left a dead letter, or children of its own.
    if (options.children && is !== 'result' && !isShared) {
      children.add(`${topic} ${id}`)
      remaining.dropJob(topic, id)
      ids.push(id)
      gone.push(row)
    } else if (jobs?.length === 0) gone.push(row)
    else if (is === 'result') remaining.add('results', topic, id)
    else remaining.add(isShared ? 'shared' : 'children', topic, id)
  }
  if (ids.length > 0) await erase(topic, ids)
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
      for (let ids = rows.map(({ id }) => id); ids.length > 0; ) {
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
