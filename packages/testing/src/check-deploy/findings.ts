// Groups the forecasts of a check into a bounded number of findings, and shows its progress.

import type { Forecast } from '@klamm/client/internal/deploy-check'
import type { CheckDeployOptions, DeployFinding, DeployReport } from './types.ts'

/** An error may quote its job's data, so each job may have another message. */
const limits = { messagesPerOutcome: 200, messageLength: 500, ids: 10 }
const bar = { width: 30, everyJobs: 500 }

type Counted = DeployFinding & { count: number; ids: string[] }
/** By outcome and queue, and then by message. */
type Groups = Map<string, Map<string, Counted>>

export function isProblem({ outcome }: DeployFinding): boolean {
  return outcome !== 'change' && outcome !== 'note'
}

export class Findings {
  /** The jobs and events by how far they were checked, and the work that was not even read. */
  readonly counts = { read: 0, inPart: 0, unchecked: 0, unread: 0 }
  readonly #all: Groups = new Map()
  readonly #partial: Groups = new Map()
  readonly #options: CheckDeployOptions

  constructor(options: CheckDeployOptions) {
    this.#options = options
  }

  get hasProblem(): boolean {
    return [...this.#all.values()].some(group => [...group.values()].some(isProblem))
  }

  /** `subject` is one id, or a number of jobs. */
  add(queue: string, forecast: Forecast, subject: string | number = 0): void {
    const finding = addTo(this.#all, queue, forecast, subject)
    if (typeof subject === 'string') this.#options.onJob?.(subject, finding)
  }

  addPartial(queue: string, reason: string, subject: string | number): void {
    addTo(this.#partial, queue, ['unchecked', reason], subject)
    if (this.#options.strict) this.add(queue, ['unchecked', reason], subject)
  }

  report(): DeployReport {
    const listOf = (groups: Groups): Counted[] =>
      [...groups.values()].flatMap(group => [...group.values()])
    const [findings, partlyChecked] = [listOf(this.#all), listOf(this.#partial)]
    const width = Math.max(0, ...findings.map(({ queue }) => queue.length))
    const lines = findings.map(each => lineOf(`${each.queue.padEnd(width)}  ${each.outcome}`, each))
    for (const each of this.#options.strict ? [] : partlyChecked)
      lines.push(lineOf(`checked only in part: ${each.queue}`, each))
    const { read, inPart, unchecked, unread } = this.counts
    let summary = `jobs and events read: ${read}`
    if (inPart + unchecked > 0)
      summary += ` (${read - inPart - unchecked} checked, ${inPart} only in part, ${unchecked} unchecked)`
    if (unread > 0) summary += `; not read: ${unread}`
    return { jobs: read, findings, partlyChecked, text: [...lines, summary].join('\n') }
  }
}

function addTo(
  groups: Groups,
  queue: string,
  [outcome, text]: Forecast,
  subject: string | number,
): Counted {
  const group = groups.get(`${outcome} ${queue}`) ?? new Map()
  let message = text.slice(0, limits.messageLength)
  if (!group.has(message) && group.size >= limits.messagesPerOutcome) message = 'further causes'
  const finding = group.get(message) ?? { queue, outcome, message, count: 0, ids: [] }
  groups.set(`${outcome} ${queue}`, group.set(message, finding))
  finding.count += typeof subject === 'number' ? subject : 1
  if (typeof subject === 'string' && finding.ids.length < limits.ids) finding.ids.push(subject)
  return finding
}

function lineOf(head: string, { message, count, ids }: DeployFinding): string {
  const examples = ids.length > 0 ? ` (${ids.slice(0, 3).join(', ')}${count > 3 ? ', …' : ''})` : ''
  // Ids and errors are users' text, which must not control a terminal.
  return `${head}${count > 0 ? ` (${count})` : ''}: ${message}${examples}`.replace(/\p{Cc}+/gu, ' ')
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
