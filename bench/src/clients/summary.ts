// Summarizes a run: each client's throughput, and its CPU time.

import { type Line, lineOf } from '../comparison.ts'
import type { Turn } from './client-main.ts'
import type { Load } from './load.ts'
import type { LoadResult } from './matrix.ts'

/** MB counts only the bytes of values. */
export function linesOf(results: readonly LoadResult[]): Line[] {
  const linesIn = (unit: string, figureOf: (load: Load, turn: Turn) => number): Line[] =>
    results.map(({ load, clients }) =>
      lineOf(
        `${titleOf(load)}: ${unit}`,
        'more',
        clients.map(({ name, turns }) => [name, turns.map(turn => figureOf(load, turn))]),
      ),
    )
  return [
    ...linesIn('MB/s', (load, { wallMs }) => (load.records * load.valueBytes) / wallMs / 1_000),
    ...linesIn('records/CPU ms', (load, { cpuMs }) => load.records / cpuMs),
  ]
}

function titleOf(load: Load): string {
  const what = `${load.kind} ${sizeText(load.valueBytes)}, ${load.codec}`
  if (load.kind === 'consume' || load.recordsPerSend > 1) return what
  return `${what}, one per send, ${load.sendsAtOnce} in flight`
}

function sizeText(bytes: number): string {
  return bytes < 1_024 ? `${bytes} B` : `${bytes / 1_024} KiB`
}
