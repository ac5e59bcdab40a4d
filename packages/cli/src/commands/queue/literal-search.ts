// A search also finds a job by its tenant or key, and JSON with other indentation. A command that
// changes jobs leaves those alone unless it has --wide-search. It picks the others from a listing,
// which also works for dead letters in a topic.

import type { JobInfo } from '@klamm/client'
import { queueLink } from '@klamm/client/internal'
import type { Selection } from '@klamm/inspect'
import { dataContains, dataHasLiteral, errorContains } from '@klamm/protocol/job-errors'
import { jobLimits } from '@klamm/protocol/jobs'
import { counted, printStatus } from '../../output.ts'
import type { RawQueue } from './open-queue.ts'

const jobsPerPage = 500
const maxNamed = 3

/** Returns the selected jobs that contain the text, in parts, and reports the others. */
export async function literalParts(
  queue: RawQueue,
  selection: Selection,
  text: string,
): Promise<Selection[]> {
  const { states, ...criteria } = selection
  const refs = new Set<string>()
  const named: string[] = []
  let others = 0
  for (const state of new Set(states)) {
    let cursor: string | undefined
    do {
      const listing = { ...criteria, state, order: 'oldest', limit: jobsPerPage, cursor } as const
      const page = await queue[queueLink].selector().list(listing)
      for (const job of page.jobs) {
        if (job.ref !== undefined && contains(job, text)) refs.add(job.ref)
        else if (++others <= maxNamed) named.push(job.id)
      }
      cursor = page.cursor
    } while (cursor !== undefined)
  }
  if (others > 0) {
    printStatus(
      `leaving out ${counted(others, 'job')} with ${JSON.stringify(text)} only as the tenant or ` +
        `key, or with other indentation, such as ${named.join(', ')}; --wide-search includes them`,
    )
  }
  const all = [...refs]
  return Array.from({ length: Math.ceil(all.length / jobLimits.items) }, (_, i) => ({
    ...selection,
    refs: all.slice(i * jobLimits.items, (i + 1) * jobLimits.items),
  }))
}

/** For a job that the search has found. */
function contains(job: JobInfo<Buffer, Buffer>, text: string): boolean {
  const { id, name, group, key, state, waitsFor = [] } = job
  const data = job.data?.toString() ?? ''
  // The text may be in a part that is not listed, such as the error of an earlier attempt.
  if (group !== text && key !== text && !dataContains(data, text)) return true
  const steps = state === 'suspended' ? waitsFor.map(wait => wait.name) : []
  if (dataHasLiteral(data, text)) return true
  if ([id, name, ...steps].some(each => each.includes(text))) return true
  return [job, ...waitsFor].some(each => errorContains(each, text))
}
