// The `JobSelector` of a job store. The leaders select and change their own jobs.

import type { JobAction, JobMark, JobSelection } from '@klamm/protocol/jobs'
import {
  type ChangeStep,
  type CountStep,
  type Criteria,
  checkCriteria,
  type JobSelector,
  type Listing,
  numbersIn,
  packed,
  refOf,
  type SelectedPage,
  type Selection,
  unpacked,
} from '../backend/selector.ts'
import { cursorOf, positionsIn } from '../store/merged-pages.ts'
import type { Store } from '../store/store.ts'
import type { JobControl } from './job-control.ts'
import type { JobReader } from './job-reader.ts'

/** The mark of each partition. Cursors follow it. */
type Snapshot = readonly JobMark[]

/** The requests to each partition for one call of `list`. Few, so a caller can stop in time. */
const listRounds = 2

export class StoreSelector<Data, Result> implements JobSelector<Data, Result> {
  readonly #store: Store<Data, Result>
  readonly #reader: JobReader<Data, Result>
  readonly #control: JobControl<Data>

  constructor(
    store: Store<Data, Result>,
    reader: JobReader<Data, Result>,
    control: JobControl<Data>,
  ) {
    this.#store = store
    this.#reader = reader
    this.#control = control
  }

  async list(listing: Listing): Promise<SelectedPage<Data, Result>> {
    const { format } = this.#store
    const { state, order = 'newest', limit, cursor } = listing
    checkCriteria(listing)
    const snapshot = snapshotOf(listing)
    const parts = [
      'data',
      'result',
      'progress',
      ...(listing.withSteps ? (['steps'] as const) : []),
    ] as const
    const page = await this.#reader.list(
      { state, order, parts, limit, cursor },
      {
        rounds: listRounds,
        // A partition that is newer than the snapshot has no selected job.
        criteria: at => criteriaIn(listing, at, snapshot && (snapshot[at] ?? [0, 0])),
      },
    )
    await format.prepareListed(page.items)
    const jobs = page.items.map(job => {
      const { partition, number } = job
      const ref = number !== undefined ? refOf(partition, number) : undefined
      const { bullmqOptions, steps } = job
      return {
        ...format.info(job),
        ref,
        ...(bullmqOptions && { bullmqOptions }),
        ...(steps && { steps }),
      }
    })
    return { jobs, cursor: page.cursor }
  }

  async count(
    selection: Selection,
    byError: boolean,
    cursor: string | undefined,
  ): Promise<CountStep> {
    const { leaders } = this.#store
    checkCriteria(selection)
    const given = snapshotOf(selection)
    const positions = positionsIn(cursor)
    const countIn = async (partition: number) => {
      const mark = given?.[partition]
      const position = positions[partition] ?? 0
      if (position === 1 || (given !== undefined && mark === undefined)) return undefined
      const query = { selection: selectionIn(selection, partition, mark), byError }
      return await leaders.query(partition, {
        op: 'count',
        ...query,
        cursor: position || undefined,
      })
    }
    const pages = await leaders.each(countIn)
    const snapshot = given ?? pages.map(page => page?.mark ?? ([0, 0] as const))
    const tallies = pages.filter(page => page !== undefined)
    const next = pages.map(page => page?.cursor ?? 1)
    return { tallies, snapshot: packed(snapshot), cursor: cursorOf(next) }
  }

  async change(
    action: JobAction,
    selection: Selection & { readonly snapshot: string },
    cursor: string | undefined,
  ): Promise<ChangeStep> {
    const { operations } = this.#store
    checkCriteria(selection)
    const snapshot = snapshotOf(selection) as Snapshot
    const given = positionsIn(cursor)
    const positions = snapshot.map((_, i) => given[i] ?? 0)
    const total = { done: 0, failed: 0, reason: undefined as string | undefined }
    const changeIn = async (partition: number): Promise<void> => {
      const position = positions[partition]
      if (position === 1) return
      const step = await operations.run(partition, {
        op: 'change',
        action,
        selection: selectionIn(selection, partition, snapshot[partition]),
        cursor: position || undefined,
      })
      total.done += step.done
      total.failed += step.failed
      total.reason ??= step.reason
      positions[partition] = step.cursor ?? 1
      if (action === 'retry' && step.done > 0) await this.#control.retriesReported(partition)
    }
    // The other partitions are counted although one fails.
    const results = await Promise.allSettled(snapshot.map((_, partition) => changeIn(partition)))
    const error: unknown = results.find(each => each.status === 'rejected')?.reason
    return { ...total, cursor: cursorOf(positions), error }
  }
}

function criteriaIn(criteria: Criteria, partition: number, mark: JobMark | undefined) {
  const { name, group, search, error, refs } = criteria
  return { name, group, search, error, numbers: numbersIn(refs, partition), mark }
}

function selectionIn(given: Selection, partition: number, mark: JobMark | undefined): JobSelection {
  return { ...criteriaIn(given, partition, mark), states: [...new Set(given.states)] }
}

function snapshotOf({ snapshot }: Criteria): Snapshot | undefined {
  if (snapshot === undefined) return undefined
  return unpacked<Snapshot>('snapshot', snapshot, marks => {
    const isMark = (mark: JobMark): boolean => mark.length === 2 && mark.every(Number.isSafeInteger)
    return marks.length > 0 && marks.every(isMark)
  })
}
