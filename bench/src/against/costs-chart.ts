// What a gigabyte costs the brokers, in processor time, against the size of records, and the number
// of partitions, brokers and connections: small charts side by side, a line for each system.

import { init } from 'echarts'
import type { MetricName } from './metrics.ts'
import type { Summary } from './report.ts'

interface Panel {
  readonly of: string
  /** How much of it, the row with that, and its number if that is not `CPU s/GB`. */
  readonly points: readonly (readonly [string, string, MetricName?])[]
}

const panels: readonly Panel[] = [
  {
    of: 'bytes of a record',
    points: [
      ['100', 'produce-100'],
      ['1 Ki', 'produce-1k'],
      ['10 Ki', 'produce-10k'],
    ],
  },
  {
    of: 'partitions',
    points: [
      ['1', 'produce-1k-partitions1'],
      ['12', 'produce-1k'],
      ['200', 'produce-1k-partitions200'],
    ],
  },
  {
    of: 'brokers',
    points: [
      ['1', 'produce-1k-brokers1'],
      ['3', 'produce-1k'],
    ],
  },
  {
    of: 'idle connections',
    points: [
      ['0', 'idle-connections', 'CPU s/GB without'],
      ['1,000', 'idle-connections'],
    ],
  },
  {
    of: 'idle partitions',
    points: [
      ['0', 'idle-partitions', 'CPU s/GB without'],
      ['2,000', 'idle-partitions'],
    ],
  },
]
const width = 1_000
const colors = ['#2a7f62', '#8a8f98']

/** Undefined when no panel has two points. */
export function costsChart(summaries: readonly Summary[], other: string): string | undefined {
  const drawn = panels.flatMap(({ of, points: rows }) => {
    const points = rows.flatMap(([at, row, metric = 'CPU s/GB']) => {
      const cost = summaries.find(each => each.row === row && each.metric === metric)
      return cost === undefined ? [] : [{ at, cost }]
    })
    return points.length < 2 ? [] : [{ of, points }]
  })
  if (drawn.length === 0) return undefined
  const chart = init(null, null, { renderer: 'svg', ssr: true, width, height: 300 })
  const share = 100 / drawn.length
  chart.setOption({
    animation: false,
    color: colors,
    title: { text: 'Processor seconds of all brokers per GB', left: 10 },
    legend: { top: 5, right: 20, data: ['Klamm', other] },
    grid: drawn.map((_, i) => ({
      left: `${i * share + 4}%`,
      width: `${share - 6}%`,
      top: 60,
      bottom: 50,
    })),
    xAxis: drawn.map(({ of, points }, gridIndex) => ({
      gridIndex,
      type: 'category',
      name: of,
      nameLocation: 'middle',
      nameGap: 28,
      data: points.map(({ at }) => at),
    })),
    yAxis: drawn.map((_, gridIndex) => ({ gridIndex, type: 'value', min: 0 })),
    series: drawn.flatMap(({ points }, i) => {
      const line = { type: 'line', xAxisIndex: i, yAxisIndex: i }
      const values = (system: 'klamm' | 'other') =>
        points.map(({ cost }) => Number(cost[system].median.toPrecision(3)))
      return [
        { ...line, name: 'Klamm', data: values('klamm') },
        { ...line, name: other, data: values('other') },
      ]
    }),
  })
  const svg = chart.renderToSVGString()
  chart.dispose()
  return svg
}
