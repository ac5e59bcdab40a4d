// Logs the queues whose jobs hang or do not start, for services that nothing else monitors.

import type { Clock, Logger, Timer } from '@klamm/base/env'
import { type StuckReason, stuckAfterMs } from '@klamm/protocol/job-holds'
import { queueNameOf } from '@klamm/protocol/queue-name'
import type { JobStoreReport } from '../metrics/report.ts'

/** A problem is logged when two checks in a row find it, which outlasts a worker's restart. */
const checkMs = 30_000
/** It is logged again every hour. */
const checksPerLine = 120

const messages: Partial<Record<StuckReason, string>> = {
  no_workers: 'a queue has jobs and no worker; start one',
  hanging:
    `active jobs have shown no progress for ${stuckAfterMs / 60_000} minutes, so their handlers ` +
    'may hang; `klamm queue jobs QUEUE --state active` lists them. Set a timeout, or call ' +
    'job.updateProgress in slow jobs',
}
const otherMessage = 'the jobs of a queue do not start; `klamm explain queue QUEUE` has the remedy'

/** The other reasons are intended, have their own log line, or show as overdue jobs. */
const logged: readonly StuckReason[] = [
  'no_workers',
  'state',
  'version',
  'group_failing',
  'no_handler',
  'replay',
]

interface Problem {
  readonly queue: string
  readonly reason: StuckReason
  readonly jobs: number
  /** How many checks in a row have found it. */
  readonly checks: number
}

export class StuckLog implements Disposable {
  readonly #env: { readonly clock: Clock; readonly log: Logger }
  readonly #reports: () => readonly JobStoreReport[]
  #problems = new Map<string, Problem>()
  #timer: Timer | undefined

  /** `reports` covers the stores that have jobs to run. */
  constructor(env: { clock: Clock; log: Logger }, reports: () => readonly JobStoreReport[]) {
    this.#env = env
    this.#reports = reports
  }

  /** Call when a store has jobs to run. The checks end when none has. */
  watch(): void {
    this.#timer ??= this.#env.clock.setTimer(checkMs, () => this.#check())
  }

  [Symbol.dispose](): void {
    this.#timer?.cancel()
  }

  #check(): void {
    this.#timer = undefined
    const found = new Map<string, Problem>()
    const add = (topic: string, reason: StuckReason, count: number): void => {
      const key = `${topic} ${reason}`
      const jobs = count + (found.get(key)?.jobs ?? 0)
      const checks = 1 + (this.#problems.get(key)?.checks ?? 0)
      found.set(key, { queue: queueNameOf(topic), reason, jobs, checks })
    }
    for (const { topic, jobs } of this.#reports()) {
      const { stuck, overdue } = jobs ?? {}
      if (stuck && logged.includes(stuck.reason)) add(topic, stuck.reason, stuck.jobs)
      if (overdue) add(topic, 'hanging', overdue)
      this.watch()
    }
    this.#problems = found
    for (const { checks, ...fields } of found.values()) {
      if (checks % checksPerLine === 2)
        this.#env.log.warn(messages[fields.reason] ?? otherMessage, fields)
    }
  }
}
