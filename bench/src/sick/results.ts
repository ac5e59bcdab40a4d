// Formats the trials as a page.

import { markdownTable, numberText, thisMachine } from '../report.ts'
import { faults } from './faults.ts'
import { missesOf, type Time } from './figures.ts'
import { subjects } from './subjects.ts'
import { type Role, roles, type Trial } from './trial.ts'

export interface Row extends Trial {
  readonly system: string
  readonly fault: string
  readonly role: Role
  readonly version: string
}

const columns = [
  ...['system', 'sick instance', 'p90 before', 'p90 from 10 s on', 'longest, its queues'],
  ...['longest, other queues', 'health', 'target', 'load'],
]

export function cellsOf(row: Row): string[] {
  const times = [row.p90Before, row.p90After, row.longestLed, row.longestOther].map(timeText)
  const misses = missesOf(row)
  const target = misses.length === 0 ? '**met**' : `missed: ${misses.join(', ')}`
  return [
    row.system,
    row.role,
    ...times,
    row.health.split(';')[0] ?? '',
    target,
    row.load.toFixed(1),
  ]
}

function timeText(time: Time | undefined): string {
  return time === undefined ? '–' : `${time.isAtLeast ? 'over ' : ''}${numberText(time.ms)}`
}

export function pageOf(unsorted: readonly Row[]): string {
  const rows = subjects.flatMap(({ name }) =>
    roles.flatMap(role => unsorted.filter(row => row.system === name && row.role === role)),
  )
  const totals = [...Map.groupBy(rows, row => row.system)].map(([system, trials]) => [
    system,
    [...new Set(trials.map(row => row.version))].join(', '),
    `${trials.filter(row => missesOf(row).length === 0).length} of ${trials.length}`,
  ])
  const tables = faults.flatMap(({ name, title }) => {
    const cells = rows.filter(row => row.fault === name).map(cellsOf)
    return cells.length === 0 ? [] : [`## ${title}`, markdownTable(columns, cells)]
  })
  const parts = [
    '# One sick instance',
    'Each row is one trial. Times are those of `add` on the ' +
      'two healthy instances, in ms. "Over" means that adds were still\nwaiting when the fault ' +
      "ended. The load is the machine's load average.",
    thisMachine(),
    markdownTable(['system', 'version', 'trials that met the target'], totals),
    ...tables,
  ]
  return `${parts.join('\n\n')}\n`
}
