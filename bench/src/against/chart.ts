// Draws the ratios of a run as a bar chart on a logarithmic scale.

import { init } from 'echarts'
import { type Summary, wins } from './report.ts'

const rowHeight = 26
const colors = { better: '#2a7f62', worse: '#c0562f' }

export function chartOf(summaries: readonly Summary[], other: string): string {
  const height = 90 + rowHeight * summaries.length
  const chart = init(null, null, { renderer: 'svg', ssr: true, width: 900, height })
  chart.setOption({
    animation: false,
    title: { text: `Klamm ÷ ${other}`, subtext: 'green: Klamm is better' },
    grid: { left: 250, right: 60, top: 60, bottom: 25 },
    xAxis: { type: 'log', logBase: 2 },
    yAxis: {
      type: 'category',
      inverse: true,
      data: summaries.map(({ row, metric }) => `${row}, ${metric}`),
      axisLine: { onZero: false },
    },
    series: [
      {
        type: 'bar',
        label: { show: true, position: 'right' },
        data: summaries.map(({ metric, ratio: { median } }) => ({
          value: Number(median.toPrecision(2)),
          itemStyle: { color: wins(metric, median) ? colors.better : colors.worse },
        })),
      },
    ],
  })
  const svg = chart.renderToSVGString()
  chart.dispose()
  return svg
}
