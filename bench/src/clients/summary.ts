// Summarizes a run: each client's throughput, and the ratio of Klamm's client to it.

import { medianOf, numberText, ratiosOf, type Spread, spreadOf, spreadText } from '../report.ts'
import type { Load } from './load.ts'
import { type ClientName, clients, type LoadResult } from './matrix.ts'

export interface LoadSummary {
  readonly load: Load
  readonly clients: readonly ClientSummary[]
}

export interface ClientSummary {
  readonly name: ClientName
  /** Counts only the bytes of values. */
  readonly mbPerSecond: number
  /** Per CPU second of the client's process. */
  readonly recordsPerCpuSecond: number
  /** The ratios of Klamm's client to this one. */
  readonly throughputRatio: Spread
  readonly cpuRatio: Spread
}

export function summaryOf({ load, clients: results }: LoadResult): LoadSummary {
  const own = results[0]?.turns ?? []
  return {
    load,
    clients: results.map(({ name, turns }) => {
      const of = (key: 'wallMs' | 'cpuMs', all = turns): number[] => all.map(turn => turn[key])
      return {
        name,
        mbPerSecond: (load.records * load.valueBytes) / medianOf(of('wallMs')) / 1_000,
        recordsPerCpuSecond: (load.records / medianOf(of('cpuMs'))) * 1_000,
        throughputRatio: spreadOf(ratiosOf(of('wallMs'), of('wallMs', own))),
        cpuRatio: spreadOf(ratiosOf(of('cpuMs'), of('cpuMs', own))),
      }
    }),
  }
}

export interface Table {
  readonly columns: readonly string[]
  readonly rows: readonly (readonly string[])[]
}

/** Two tables, in total and per core: each client, then the ratio of Klamm's client to it. */
export function tablesOf(
  summaries: readonly LoadSummary[],
  markLoss: (ratio: string) => string = text => text,
): Table[] {
  const ratioText = (ratio: Spread): string =>
    ratio.median < 1 ? markLoss(spreadText(ratio)) : spreadText(ratio)
  const tableOf = (
    title: string,
    numberOf: (client: ClientSummary) => number,
    ratio: 'throughputRatio' | 'cpuRatio',
  ): Table => ({
    columns: [title, ...clients, ...clients.slice(1).map(name => `klamm ÷ ${name}`)],
    rows: summaries.map(({ load, clients: results }) => [
      titleOf(load),
      ...results.map(client => numberText(numberOf(client))),
      ...results.slice(1).map(client => ratioText(client[ratio])),
    ]),
  })
  return [
    tableOf('MB/s', each => each.mbPerSecond, 'throughputRatio'),
    tableOf('thousand records per CPU second', each => each.recordsPerCpuSecond / 1e3, 'cpuRatio'),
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
