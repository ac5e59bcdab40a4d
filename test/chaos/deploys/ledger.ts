// What the instances were told, in files outside their data directories: one line per event, which
// is written before the instance goes on, so a kill loses none.

import { createHash } from 'node:crypto'
import { appendFileSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/**
 * `added`: `add` resolved. `failed`: it rejected. `ran`: a handler got the job. `started` and
 * `finished` are about one run of a handler.
 */
type Event = 'added' | 'failed' | 'ran' | 'started' | 'finished'

export interface Job {
  readonly name: string
  readonly payload: string
}

/** A job is known by its name and its payload, so a damaged one counts as lost. */
export function record(file: string, event: Event, { name, payload }: Job): void {
  const hash = createHash('sha1').update(payload).digest('hex').slice(0, 12)
  appendFileSync(file, `${event} ${name}:${hash}\n`)
}

export function readLedger(directory: string): Record<Event, Set<string>> {
  const none = (): Set<string> => new Set()
  const jobs = { added: none(), failed: none(), ran: none(), started: none(), finished: none() }
  for (const file of readdirSync(directory)) {
    // The last line is empty, or is being written.
    for (const line of readFileSync(join(directory, file), 'utf8').split('\n').slice(0, -1)) {
      const [event, job = ''] = line.split(' ')
      jobs[event as Event].add(job)
    }
  }
  return jobs
}
