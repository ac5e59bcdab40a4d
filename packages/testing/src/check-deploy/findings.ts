// Groups the forecasts of a check into a bounded number of findings, and shows its progress.

import type { Forecast } from '@klamm/client/internal/deploy-check'
import type { CheckDeployOptions, DeployFinding, DeployReport } from './types.ts'

/** An error may quote its job's data, so each job may have another message. */
const limits = { messagesPerOutcome: 200, messageLength: 500, ids: 10 }
const bar = { width: 30, everyJobs: 500 }

export class Findings {
  /** By outcome and queue, and then by message. */
  readonly #all = new Map<string, Map<string, DeployFinding & { count: number; ids: string[] }>>()
  readonly #onJob: CheckDeployOptions['onJob']
  #jobs = 0

  constructor(onJob: CheckDeployOptions['onJob']) {
    this.#onJob = onJob
  }

  countJob(): void {
    this.#jobs += 1
  }

  /** `subject` is one id, or a number of jobs. */
  add(queue: string, [outcome, text]: Forecast, subject: string | number = 0): void {
    const group = this.#all.get(`${outcome} ${queue}`) ?? new Map()
    let message = text.slice(0, limits.messageLength)
    if (!group.has(message) && group.size >= limits.messagesPerOutcome) message = 'further causes'
    const finding = group.get(message) ?? { queue, outcome, message, count: 0, ids: [] }
    this.#all.set(`${outcome} ${queue}`, group.set(message, finding))
    finding.count += typeof subject === 'number' ? subject : 1
    if (typeof subject === 'number') return
    if (finding.ids.length < limits.ids) finding.ids.push(subject)
    this.#onJob?.(subject, finding)
  }

  report(): DeployReport {
    const findings = [...this.#all.values()].flatMap(group => [...group.values()])
    const width = Math.max(0, ...findings.map(({ queue }) => queue.length))
    const lines = findings.map(({ queue, outcome, message, count, ids }) => {
      const examples =
        ids.length > 0 ? ` (${ids.slice(0, 3).join(', ')}${count > 3 ? ', …' : ''})` : ''
      const what = count > 0 ? `${outcome} (${count})` : outcome
      // Ids and errors are users' text, which must not control a terminal.
      return `${queue.padEnd(width)}  ${what}: ${message}${examples}`.replace(/\p{Cc}+/gu, ' ')
    })
    const text = [...lines, `jobs and events read: ${this.#jobs}`].join('\n')
    return { jobs: this.#jobs, findings, text }
  }
}

/** Passes the entries on, with a bar on a terminal. */
export async function* withProgress<T extends { queue: string; type: string; total?: number }>(
  entries: AsyncIterable<T> | Iterable<T>,
): AsyncGenerator<T> {
  const { stderr } = process
  let [done, total] = [0, 0]
  try {
    for await (const entry of entries) {
      if (entry.total !== undefined) [done, total] = [0, entry.total]
      if (entry.type === 'job' && done++ % bar.everyJobs === 0 && stderr.isTTY) {
        const full = '━'.repeat((bar.width * done) / Math.max(done, total))
        stderr.write(`\r\x1b[K${full.padEnd(bar.width, '╌')} ${done} of ${total} jobs`)
      }
      yield entry
    }
  } finally {
    if (stderr.isTTY) stderr.write('\r\x1b[K')
  }
}
