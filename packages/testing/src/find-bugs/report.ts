// The texts of a failure and of a pass.

import type { Run, RunEvent } from './run.ts'
import { linesOf, oneLine } from './text.ts'
import type { FindBugsReport, FoundBug } from './types.ts'

export interface Result {
  readonly run: Run
  /** Why `check` or `act` failed. */
  readonly error: string | undefined
  /** Whether it failed because it did not end in time. */
  readonly isTimeout: boolean
  /** What was unfinished when the time was up. */
  readonly left: readonly string[]
}

const maxShownEvents = 40
const maxShownLines = 20
/** An error's message comes before its stack and fields, which can fill the last lines. */
const firstLines = 5
const maxLineLength = 300
/** A start with more requests is told in one line. */
const maxStartEvents = 2

const headlines: Readonly<Record<FoundBug['outcome'], string>> = {
  wrong: 'the result is wrong',
  missing: 'the result never came (check fails just as it does without act)',
  unfinished: 'the service never finished its work',
}

const indented = (lines: readonly string[]): string[] => lines.map(line => `  ${line}`)

export function eventsOf({ events }: Pick<Run, 'events'>): string[] {
  const groups: RunEvent[][] = []
  for (const event of events) {
    const last = groups.at(-1)
    if (event.startOf !== undefined && last?.[0]?.startOf === event.startOf) last.push(event)
    else groups.push([event])
  }
  return groups.flatMap(group =>
    group.length > maxStartEvents
      ? [`${group[0]?.startOf} sent ${group.length} requests of its start`]
      : group.flatMap(({ text }) => text.split('\n')),
  )
}

export function outputSection({ output }: Pick<Run, 'output'>): string[] {
  if (output.trim() === '') return []
  const lines = linesOf(output.trimEnd())
  const omitted = lines.length - firstLines - maxShownLines
  if (omitted > 1) lines.splice(firstLines, omitted, `(${omitted} more lines)`)
  return ['', "the service's last output:", ...indented(lines.map(l => l.slice(0, maxLineLength)))]
}

export function runText({ run, error = 'check passed', left }: Result): string {
  const events = eventsOf(run)
  const shown = events.filter((text, i) => i < maxShownEvents || text.startsWith('FAULT'))
  if (shown.length < events.length) shown.push(`(${events.length - shown.length} more events)`)
  if (events.length === 0) shown.push('the service got no record or job, and sent no request')
  // The further lines of an error are set in, so that none reads as an event.
  const [failure = '', ...more] = linesOf(error).filter(Boolean)
  const ending = [...left.map(oneLine), failure, ...indented(more)]
  const lines = [`act was called with the id ${run.id}`, ...shown, ...ending]
  return ['', ...indented(lines.filter(Boolean)), ...outputSection(run)].join('\n')
}

export function bugText({ outcome, fault, repeats, recurred }: FoundBug, result: Result): string {
  const recurrence =
    repeats === 0
      ? 'It was not repeated: the service stayed stuck, or did not send that request again.'
      : `It recurred in ${recurred} of ${repeats} repeats.`
  return [
    `found a bug: ${headlines[outcome]}`,
    runText(result),
    '',
    `${recurrence} To repeat it, set the option only, or pass --only '${fault.replaceAll("'", "'\\''")}'`,
  ].join('\n')
}

export function passText(report: FindBugsReport): string {
  const { covered, notReached, pairsLeft, warnings, gaps = [] } = report
  const but = gaps.length > 0 ? `, but the search has ${gaps.length} gap(s)` : ''
  const singles = covered.filter(name => !name.includes(' + '))
  const byPoint = Map.groupBy(singles, name => name.slice(name.indexOf(':') + 1))
  const pairs = covered.length - singles.length
  return [
    `found no bug with ${singles.length} single fault(s) and ${pairs} pair(s)${but}`,
    ...indented(
      [...byPoint].map(([at, all]) => `${at}: ${all.map(n => n.split(':')[0]).join(', ')}`),
    ),
    ...notReached.map(name => `not reached: ${name}`),
    ...(pairsLeft > 0
      ? [`not tried: ${pairsLeft} pair(s); raise pairsForMs or --pairs-for-ms`]
      : []),
    'not seen: files, Unix sockets, and connections that last only milliseconds',
    ...warnings.map(text => `warning: ${oneLine(text)}`),
    ...gaps.map(text => `gap: ${text}`),
  ].join('\n')
}
