// What the handler of one job has seen and done in all its runs. It stands for the outside world,
// so it survives the crashes of workers.

import { demand } from '../../violation.ts'
import type { Program } from './programs.ts'

export interface Note {
  readonly is:
    | 'start'
    | 'returned'
    | 'threw'
    /** The run's signal has aborted; its `onRunEnd` function was called; its process has died. */
    | 'aborted'
    | 'runEnd'
    | 'killed'
    /** The handler begins a step, and gets its end. A group of steps has a value. */
    | 'begin'
    | 'resolved'
    | 'rejected'
    | 'joined'
    /** The function of a step is called, returns or throws. Its undo is called. */
    | 'call'
    | 'done'
    | 'failed'
    | 'undo'
    /** The build's bug throws; `step.patched` returns. */
    | 'bug'
    | 'patched'
    /** Output outside steps. */
    | 'write'
  readonly name?: string
  readonly text?: string | undefined
  /** Of an end, for the run in memory. */
  readonly value?: unknown
}

export interface Run {
  readonly number: number
  readonly attemptsMade: number
  /** Its build lacks steps that `removedSteps` does not list. */
  readonly lacksSteps: boolean
  /** It has them under other names, and has `defaults: '0.7'`. */
  readonly renames?: boolean
  readonly events: Event[]
}

export interface Event extends Note {
  readonly name: string
  readonly run: Run
  /** Its place among the events of all runs. */
  readonly index: number
  readonly atMs: number
}

export class History {
  readonly id: string
  readonly program: Program
  readonly runs: Run[] = []
  readonly events: Event[] = []
  /** What has happened at least once, which a replay does not add to. */
  readonly firsts = new Set<string>()
  /** A worker or the broker has stopped abruptly while the job was unfinished. */
  isInterrupted = false
  /** The replay of a failed attempt, which is no run of the job, has called a step's function. */
  hasRehearsedCall = false
  /** The steps that the latest call of the handler has begun. A rehearsal can hold the job too. */
  lastBegun: readonly string[] = []

  constructor(id: string, program: Program) {
    this.id = id
    this.program = program
  }

  start(given: Omit<Run, 'number' | 'events'>): Run {
    const run = { ...given, number: this.runs.length + 1, events: [] }
    this.runs.push(run)
    return run
  }

  /** True if it happens for the first time. */
  add(run: Run, note: Note, atMs: number): boolean {
    const event = { name: '', ...note, run, index: this.events.length, atMs }
    this.events.push(event)
    run.events.push(event)
    return this.firsts.size < this.firsts.add(`${event.is} ${event.name}`).size
  }

  must(invariant: string, holds: boolean, problem: string): void {
    demand(invariant, holds, () => {
      const runs = this.runs.slice(-30).map(({ number, events }) => {
        const texts = events.map(({ is, name, text, atMs }, i) => {
          const time = atMs - (events[i - 1]?.atMs ?? 0) >= 1 && `@${Math.round(atMs)}`
          return [time, is, name, is !== 'joined' && text].filter(Boolean).join(' ')
        })
        return `run ${number}: ${texts.join('; ')}`
      })
      return [`${this.id}: ${problem}`, JSON.stringify(this.program), ...runs].join('\n')
    })
  }
}

export function eventsOf(
  { events }: { readonly events: readonly Event[] },
  is: Note['is'],
  name?: string,
): Event[] {
  return events.filter(event => event.is === is && (name === undefined || event.name === name))
}

export function isEnd({ is }: Event): boolean {
  return is === 'resolved' || is === 'rejected'
}
