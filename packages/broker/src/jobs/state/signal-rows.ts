// A job's unread signals, numbered in the order of their arrival (invariant STEP-6).

import { digits, numberAt, quoted } from '../table/core/key-parts.ts'
import { deleteDetail, extrasOf, type Job, writeDetail } from './job.ts'
import { detailKey } from './keys.ts'
import { charge } from './step-rows.ts'
import type { Store } from './store.ts'

export interface UnreadSignal {
  readonly name: string
  /** 0 for a signal that was stored below `klamm.version` 6, and so before all numbered ones. */
  readonly number: number
  readonly value: string
}

function prefixOf({ number }: Job, name: string): string {
  return detailKey(number, 'signal', quoted(name))
}

export function countSignals({ rows }: Store, job: Job, name: string): number {
  const unread = rows.under(prefixOf(job, name))
  for (const [, text] of unread) rows.charge(text.length)
  return unread.length
}

export function unreadSignals({ rows }: Store, job: Job): [name: string, value: string][] {
  const prefix = detailKey(job.number, 'signal')
  // The number after the quoted name has no quotation mark.
  return rows
    .under(prefix)
    .map(([key, text]) => [
      JSON.parse(key.slice(prefix.length, key.lastIndexOf('"') + 1)),
      JSON.parse(text),
    ])
}

/** The caller saves the job. */
export function keepSignal({ rows }: Store, job: Job, name: string, value: string): void {
  const extras = extrasOf(job)
  extras.signals = (extras.signals ?? 0) + 1
  charge(job, 1, value.length)
  writeDetail(rows, job, prefixOf(job, name) + digits(extras.signals), value)
}

/** Removes the oldest signal with this name. The caller takes back its `charge`. */
export function takeSignal({ rows }: Store, job: Job, name: string): UnreadSignal | undefined {
  const prefix = prefixOf(job, name)
  const row = rows.first(prefix)
  if (row === undefined) return undefined
  const [key, value] = [row[0], JSON.parse(row[1]) as string]
  deleteDetail(rows, job, key)
  return { name, number: key === prefix ? 0 : numberAt(key), value }
}

/** The one of these names that has the oldest unread signal. */
export function firstSignalled(
  { rows }: Store,
  job: Job,
  names: readonly string[],
): string | undefined {
  const unread = names.flatMap(name => {
    const prefix = prefixOf(job, name)
    const [key, text = ''] = rows.first(prefix) ?? []
    rows.charge(text.length)
    return key === undefined ? [] : { name, number: key === prefix ? 0 : numberAt(key) }
  })
  return unread.sort((a, b) => a.number - b.number)[0]?.name
}

/** Whether the oldest signal with this name has come before a retry from a step. */
export function isResendable({ rows }: Store, job: Job, name: string): boolean {
  const prefix = prefixOf(job, name)
  const [key = prefix] = rows.first(prefix) ?? []
  return (key === prefix ? 0 : numberAt(key)) <= (job.extras?.resendable ?? -1)
}
