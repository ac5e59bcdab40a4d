// Runs a random handler in a thread, and ends the thread at one point. The events are in a file,
// because each run may have another thread.

import { appendFileSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Job, JobContext } from '@klamm/client'
import { recordEnd } from '../../simulation/steps/effects.ts'
import { type Event, interpret, type Program } from '../../simulation/steps/programs.ts'

export interface ProgramJob {
  readonly program: Program
  readonly file: string
  /** The thread exits when it has noted the event with this index. */
  readonly point: number
}

export function eventsIn(file: string): (Event & { readonly run: string })[] {
  return JSON.parse(`[${readFileSync(file, 'utf8').slice(0, -1)}]`)
}

export default function handle(job: Job<ProgramJob>, context: JobContext): Promise<unknown> {
  const { step } = context
  const { program, file, point } = job.data
  const run = crypto.randomUUID()
  const note = (event: Event): void => {
    recordEnd(event, job.key, context)
    appendFileSync(file, `${JSON.stringify({ ...event, run })},`)
    if (eventsIn(file).length - 1 === point) process.exit(1)
  }
  const calls = (name: string): number =>
    eventsIn(file).filter(event => event.is === 'call' && event.name === name).length
  return interpret(program, {
    step,
    note,
    calls,
    sleep: ms => sleep(ms),
    log: job.log,
    write: job.write,
  })
}
