// What passes between a large result and the dependents that read it from its partition. A
// dependent reports when it no longer needs the result. The partition also asks, ever more rarely,
// because the dependent's queue may have been deleted, or been led by an earlier release.

import type { JobDependency } from '@klamm/protocol/jobs'
import { findDependent } from '../state/ids.ts'
import { type Job, readJob } from '../state/job.ts'
import { detailKey, kinds } from '../state/keys.ts'
import { type Message, post, type Target } from '../state/outbox.ts'
import { resultAt } from '../state/payloads.ts'
import {
  deleteReader,
  firstReader,
  type ResultReader,
  readerKey,
  scheduleAsk,
} from '../state/result-readers.ts'
import type { Store } from '../state/store.ts'
import { quoted } from '../table/core/key-parts.ts'

type ReaderMessage = Extract<Message, { kind: 'resultAsked' | 'resultFreed' }>

/** See `Message`. */
const inert = { id: '', ref: '', end: { state: 'completed', deleted: 'later' } } as const

/** Answers the query `result`. */
export function findResult(store: Store, id: string, number: number): string | null {
  const owner = readJob(store, number)?.id ?? firstReader(store, number)?.of[0]
  return (owner === id ? resultAt(store, number) : undefined) ?? null
}

/** Reports that the job `id` does not need the result of this dependency. */
export function freeResult(store: Store, id: string, dependency: JobDependency): void {
  const { topic, ref, resultAt: at } = dependency
  if (at === undefined) return
  const reader = { at, id, ref, from: store.address }
  post(store, { topic, partition: at[0] }, { ...inert, kind: 'resultFreed', reader })
}

/** For a job that has completed, or is deleted. */
export function freeResults(store: Store, { id, number, extras }: Job): void {
  if (extras?.readsResults === undefined) return
  extras.readsResults = undefined
  for (const each of store.rows.readAll<JobDependency>(detailKey(number, 'dependency')))
    freeResult(store, extras.alias ?? id, each)
}

/** Handles the timer of a reader. */
export function askReader(store: Store, key: string): void {
  const row = store.rows.read<ResultReader>(key)
  if (row === undefined) return
  const { topic, partition, at, id, ref } = row
  const reader = { at, id, ref, from: store.address }
  post(store, { topic, partition } satisfies Target, { ...inert, kind: 'resultAsked', reader })
  scheduleAsk(store, key, row)
}

/** In the partition of the dependent. */
export function resultAsked(store: Store, { reader }: ReaderMessage): void {
  const { rows } = store
  const { at, id, ref, from } = reader
  const job = findDependent(store, id)
  const row = job && rows.read<JobDependency>(detailKey(job.number, 'dependency', quoted(ref)))
  // A leader of an earlier release completes a job without clearing `readsResults`.
  const isNeeded = job
    ? job.state !== 'completed' && job.extras?.readsResults && row?.resultAt?.join() === at.join()
    : rows.first(kinds.early + quoted(id) + quoted(ref)) !== undefined
  if (!isNeeded) freeResult(store, id, { ...from, id, ref, resultAt: at })
}

export function resultFreed(store: Store, { reader: { at, id, ref } }: ReaderMessage): void {
  deleteReader(store, readerKey(at, id, ref))
}
