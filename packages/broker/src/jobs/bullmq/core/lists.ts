// Walks the lists of a BullMQ queue, which tells jobs with a priority from the other waiting ones.

import type { BullmqQueries, BullmqState } from '@klamm/protocol/bullmq'
import { listedJob, never } from '../../state/job.ts'
import { kinds, waitingPrefix } from '../../state/keys.ts'
import type { Listed } from '../../state/listing.ts'
import type { Store } from '../../state/store.ts'
import { after, digitCount, digits, end, numberAt } from '../../table/core/key-parts.ts'

/** How many rows one query may pass over. */
const maxSkipped = 50_000

type Range = BullmqQueries['range'][0]

function boundsOf({ state, before }: Pick<Range, 'state' | 'before'>): [from: string, to: string] {
  const whole = (prefix: string): [string, string] => [prefix, prefix + end]
  if (state === 'wait') return whole(waitingPrefix('', 0))
  if (state === 'prioritized') return [waitingPrefix('', 1), waitingPrefix('') + end]
  if (state === 'schedulers') return whole(kinds.bullmqNext)
  if (state === 'waiting-children') return whole(kinds.blocked)
  if (state === 'failed') return whole(kinds.dead)
  if (state !== 'delayed' || before === undefined) return whole(kinds[state])
  return [kinds.delayed, kinds.delayed + digits(Math.min(before, never))]
}

function walk(
  { rows }: Store,
  range: Omit<Range, 'skip' | 'limit'>,
  visit: (key: string, value: string) => boolean,
): void {
  const { cursor, isBack } = range
  let [from, to] = boundsOf(range)
  if (cursor !== undefined && isBack === true && cursor < to) to = cursor
  if (cursor !== undefined && isBack !== true && cursor >= from) from = after(cursor)
  if (isBack === true) rows.tree.scanBack(from, to, visit)
  else rows.tree.scan(from, to, visit)
}

function numberIn(key: string, value: string): number {
  return numberAt(key[0] === kinds.waiting ? value : key)
}

/** Returns fewer than `limit` jobs only at the end of the list. */
export function jobsIn(
  store: Store,
  list: { readonly state: BullmqState; readonly cursor?: string | undefined },
  limit: number,
): Listed[] {
  const jobs: Listed[] = []
  const { state, cursor } = list
  walk(store, { state, cursor }, (key, value) => {
    return jobs.push({ number: numberIn(key, value), cursor: key }) < limit
  })
  return jobs
}

export function idsIn(store: Store, range: Range): BullmqQueries['range'][1] {
  const { skip, limit, state } = range
  const found: [key: string, value: string][] = []
  let [skipped, cursor] = [0, undefined as string | undefined]
  walk(store, range, (key, value) => {
    if (skipped < skip) skipped += 1
    else found.push([key, value])
    const isFull = found.length >= limit || (found.length === 0 && skipped >= maxSkipped)
    if (isFull) cursor = key
    return !isFull
  })
  const ids = found.map(([key, value]) =>
    state === 'schedulers'
      ? (JSON.parse(key.slice(kinds.bullmqNext.length + digitCount)) as string)
      : listedJob(store, numberIn(key, value)).id,
  )
  return { ids, cursor, skipped }
}
