// Formats the samples as Markdown tables, with Klamm's ratio to each other system.

import {
  markdownTable,
  medianOf,
  numberText,
  percentileOf,
  spreadOf,
  spreadText,
} from '../report.ts'
import type { Sample } from './measure.ts'

interface Line {
  readonly title: string
  readonly isMoreBetter: boolean
  /** Pools the samples of one system, from one round or from all. */
  readonly of: (samples: readonly Sample[]) => number
}

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0)

function linesOf(row: string): Line[] {
  if (row !== 'latency') {
    const of: Line['of'] = all => medianOf(all.map(s => (1_000 * s.jobs) / s.wallMs))
    return [{ title: `${row}, jobs/s`, isMoreBetter: true, of }]
  }
  return [50, 99].map(percent => ({
    title: `latency p${percent}, ms`,
    isMoreBetter: false,
    of: all =>
      percentileOf(
        all.flatMap(({ latenciesMs = [] }) => latenciesMs),
        percent,
      ),
  }))
}

export function reportOf(samples: readonly Sample[]): string {
  const systems = [...new Set(samples.map(({ system }) => system))]
  const peers = systems.filter(name => !name.includes('klamm'))
  const compared = [
    ...peers.map(peer => ['klamm', peer] as const),
    ['bullmq-on-klamm', 'bullmq'] as const,
  ].filter(pair => pair.every(name => systems.includes(name)))
  const [results, costs, lost]: [string[][], string[][], string[]] = [[], [], []]
  for (const group of Map.groupBy(samples, s => `${s.durability} ${s.row}`).values()) {
    const { durability = '', row = '' } = group[0] ?? {}
    const of = (name: string, all: readonly Sample[] = group) => all.filter(s => s.system === name)
    const rounds = [...Map.groupBy(group, ({ round }) => round).values()]
    for (const line of linesOf(row)) {
      const ratios = compared.map(([ours, peer]) => {
        const ratio = spreadOf(rounds.map(all => line.of(of(ours, all)) / line.of(of(peer, all))))
        const isLost = line.isMoreBetter ? ratio.median < 1 : ratio.median > 1
        if (isLost) lost.push(`${line.title} (${durability}, ${ours === 'klamm' ? peer : ours})`)
        return spreadText(ratio)
      })
      const values = systems.map(name => numberText(line.of(of(name))))
      results.push([durability, line.title, ...values, ...ratios, `${rounds.length}`])
    }
    costs.push([durability, row, ...systems.map(name => costOf(of(name)))])
  }
  const ratioTitles = compared.map(pair => pair.join(' ÷ '))
  const verdict = `Klamm on one node was worse in: ${lost.join('; ') || 'no row'}.`
  return [
    markdownTable(['durability', 'row', ...systems, ...ratioTitles, 'rounds'], results),
    ...(compared.length > 0 ? [verdict] : []),
    'CPU time per job in µs, servers + client:',
    markdownTable(['durability', 'row', ...systems], costs),
  ].join('\n\n')
}

function costOf(samples: readonly Sample[]): string {
  const jobs = sum(samples.map(each => each.jobs))
  const perJob = (key: 'cpuMs' | 'serverCpuMs'): string =>
    numberText((1_000 * sum(samples.map(each => each[key]))) / jobs)
  return `${perJob('serverCpuMs')} + ${perJob('cpuMs')}`
}
