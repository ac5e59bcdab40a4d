// Charts the brokers' CPU time per GB against record size and the number of partitions, brokers and
// connections: one panel per parameter, one line per system.

import { init } from 'echarts'
import type { MetricName } from './metrics.ts'
import type { Summary } from './report.ts'

interface Panel {
  readonly of: string
  /** Each value of the parameter, with the row that measures it. */
  readonly points: readonly (readonly [string, string])[]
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
      ['12', 'produce-1k-partitions12'],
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
]
/** In percent of the cost without the idle load. */
const idlePanels = [
  { of: 'idle connections (%)', at: '1,000', row: 'idle-connections' },
  { of: 'idle partitions (%)', at: '2,000', row: 'idle-partitions' },
]
const width = 1_000
const colors = ['#2a7f62', '#8a8f98']

/** Undefined when no panel has two points. */
export function costsChart(summaries: readonly Summary[], other: string): string | undefined {
  const point = (at: string, row: string, metric: MetricName) =>
    summaries
      .filter(each => each.row === row && each.metric === metric)
      .map(each => ({ at, klamm: each.klamm.median, other: each.other.median }))
  const drawn = [
    ...panels.map(({ of, points }) => {
      return { of, points: points.flatMap(([at, row]) => point(at, row, 'CPU s/GB')) }
    }),
    ...idlePanels.map(({ of, at, row }) => {
      const without = { at: '0', klamm: 100, other: 100 }
      return { of, points: [without, ...point(at, row, '% of CPU per GB')] }
    }),
  ].filter(({ points }) => points.length >= 2)
  if (drawn.length === 0) return undefined
  const chart = init(null, null, { renderer: 'svg', ssr: true, width, height: 300 })
  const share = 100 / drawn.length
  chart.setOption({
    animation: false,
    color: colors,
    title: { text: 'CPU seconds of all brokers per GB', left: 10 },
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
        points.map(each => Number(each[system].toPrecision(3)))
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
