// One measurement of one row on one system, and the table of all of them.

import { type Line, lineOf } from '../comparison.ts'
import { anonymousMbOf, cpuSecondsOf, readBytesOf } from '../processes.ts'
import {
  markdownTable,
  medianOf,
  numberText,
  percentileOf,
  ratiosOf,
  spreadOf,
  spreadText,
} from '../report.ts'
import type { Site } from './site.ts'
import type { Source, Volume } from './volume.ts'
import { type Warning, warningLines } from './warnings.ts'

export interface Turn {
  readonly seconds: number
  /** Of the sends or adds beside the work. */
  readonly latenciesMs: readonly number[]
  readonly deliveredMb: number
  readonly readMb: number
  /** Counted only on the volume. */
  readonly reads: number
  /** On the volume it is below `readMb` if the brokers use a call that the model does not see. */
  readonly modelledMb: number
  readonly cpuSeconds: number
  /** At the end of the turn. */
  readonly memoryMb: number
  readonly warnings: readonly Warning[]
}

/** Starts measuring. The returned function ends it. */
export function startTurn(
  site: Site,
  volume: Volume,
  pids: readonly number[],
): () => Omit<Turn, 'latenciesMs' | 'deliveredMb'> {
  const [warnings, counts, bytes] = [site.watchLog(), volume.counts, readBytesOf(pids)]
  const cpuSeconds = cpuSecondsOf(pids)
  const startMs = performance.now()
  return () => ({
    seconds: (performance.now() - startMs) / 1_000,
    readMb: (readBytesOf(pids) - bytes) / 1e6,
    reads: volume.counts.reads - counts.reads,
    modelledMb: (volume.counts.bytes - counts.bytes) / 1e6,
    cpuSeconds: cpuSecondsOf(pids) - cpuSeconds,
    memoryMb: anonymousMbOf(pids),
    warnings: warnings(),
  })
}

export interface Row {
  readonly work: string
  readonly source: Source
  readonly system: string
  /** One for each round. */
  readonly turns: Turn[]
}

const p99Of = ({ latenciesMs }: Turn): number => percentileOf(latenciesMs, 99)

const figures: Readonly<Record<string, (turn: Turn) => number>> = {
  seconds: turn => turn.seconds,
  'p50, ms': turn => percentileOf(turn.latenciesMs, 50),
  'p99, ms': p99Of,
  'MB delivered': turn => turn.deliveredMb,
  'MB read': turn => turn.readMb,
  'MB modelled': turn => turn.modelledMb,
  reads: turn => turn.reads,
  'CPU s': turn => turn.cpuSeconds,
  'memory, MB': turn => turn.memoryMb,
}

const cellOf = (value: number): string => (Number.isInteger(value) ? `${value}` : numberText(value))
const titleOf = ({ work, source, system }: Row): string => `${work}-${source}, ${system}`

export function turnText(row: Row, turn: Turn): string {
  const cells = Object.entries(figures).map(([name, of]) => `${name} ${cellOf(of(turn))}`)
  return `${titleOf(row)}: ${cells.join('; ')}`
}

/** The figures that are published. */
export function linesOf(rows: readonly Row[]): Line[] {
  return [...Map.groupBy(rows, row => `${row.work}, ${row.source}`)].flatMap(([title, some]) => {
    const line = (name: string, of: (turn: Turn) => number): Line =>
      lineOf(
        `${title}: ${name}`,
        'less',
        some.map(({ system, turns }) => [system, turns.map(of)]),
      )
    const read = some[0]?.source === 'disk' ? [line('MB read', turn => turn.readMb)] : []
    return [line('seconds', turn => turn.seconds), line('p99 ms', p99Of), ...read]
  })
}

/** Medians, and ratios to the row that differs only by `base`. The warnings follow. */
export function tableOf(
  rows: readonly Row[],
  base: Partial<Pick<Row, 'source' | 'system'>>,
): string {
  const lines = rows.map(row => {
    const other = rows.find(each => each !== row && titleOf(each) === titleOf({ ...row, ...base }))
    const ratio = (of: (turn: Turn) => number): string =>
      other ? spreadText(spreadOf(ratiosOf(row.turns.map(of), other.turns.map(of)))) : ''
    const medians = Object.values(figures).map(of => cellOf(medianOf(row.turns.map(of))))
    return [row.work, row.source, row.system, ...medians, ratio(turn => turn.seconds), ratio(p99Of)]
  })
  const ratios = ['seconds', 'p99'].map(name => `${name} / ${base.source ?? base.system}`)
  const table = markdownTable(['work', 'from', 'system', ...Object.keys(figures), ...ratios], lines)
  const warnings = rows.flatMap(row =>
    warningLines(
      titleOf(row),
      row.turns.flatMap(turn => turn.warnings),
    ),
  )
  return `${table}\n\n${warnings.join('\n') || 'Klamm logged no warning.'}\n`
}
