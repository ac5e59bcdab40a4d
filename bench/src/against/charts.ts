// Draws the ratios of a run, and the throughput during its warm-ups, as SVG.

import { type EChartsOption, init } from 'echarts'
import { numberText } from '../report.ts'
import type { Run } from './metrics.ts'
import { type Summary, wins } from './summary.ts'

const rowHeight = 26
const [green, red, grey] = ['#2a7f62', '#c0562f', '#8a8f98']

export function ratioChart(summaries: readonly Summary[], other: string): string {
  return svgOf(110 + rowHeight * summaries.length, {
    title: { text: `Klamm ÷ ${other}`, subtext: 'green: Klamm is better' },
    grid: { left: 270, right: 60, top: 80, bottom: 25 },
    xAxis: { type: 'log', logBase: 2, axisLabel: { formatter: numberText } },
    yAxis: {
      type: 'category',
      inverse: true,
      data: summaries.map(({ row, metric }) => `${row}, ${metric}`),
      axisLine: { onZero: false },
    },
    series: {
      type: 'bar',
      label: { show: true, position: 'right' },
      data: summaries.map(({ metric, ratio: { median } }) => ({
        value: Number(median.toPrecision(2)),
        itemStyle: { color: wins(metric, median) ? green : red },
      })),
    },
  })
}

/** One line per system and round, for the first row that warmed up a cluster. */
export function warmUpChart(warmUps: Run['warmUps']): string {
  const row = warmUps[0]?.row
  return svgOf(380, {
    title: { text: `${row} from the start of the load`, subtext: 'one line per round' },
    legend: { top: 20, right: 40 },
    grid: { left: 60, right: 40, top: 80, bottom: 50 },
    xAxis: { type: 'value', name: 'seconds', nameLocation: 'middle', nameGap: 28 },
    yAxis: { type: 'value', name: 'MB/s' },
    series: warmUps
      .filter(each => each.row === row)
      .map(({ system, curve }) => ({
        type: 'line',
        name: system,
        showSymbol: false,
        color: system === 'klamm' ? green : grey,
        data: curve.map(({ seconds, mbPerSecond }) => [seconds, mbPerSecond]),
      })),
  })
}

export function svgOf(height: number, option: EChartsOption): string {
  const chart = init(null, null, { renderer: 'svg', ssr: true, width: 900, height })
  chart.setOption({ animation: false, backgroundColor: '#fff', ...option })
  const svg = chart.renderToSVGString()
  chart.dispose()
  return svg
}
