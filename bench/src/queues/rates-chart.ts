// Draws latency against rate as SVG, with a panel for each percentile.

import { type EChartsOption, init } from 'echarts'
import type { Curve } from './rates-page.ts'

const colors = ['#2a7f62', '#c0562f', '#3b6fb6', '#8e5aa8', '#b8901a', '#8a8f98', '#222']
const panels = [
  { figure: 'p50Ms', name: 'p50, ms', left: 60 },
  { figure: 'p99Ms', name: 'p99, ms', left: 500 },
] as const

export function ratesChart(curves: readonly Curve[]): string {
  const all = curves.flatMap(({ points }) => points)
  const rates = all.map(({ rate }) => rate)
  const ticks = { customValues: [125, 250, 500, 1_000, 2_000, 4_500, 10_000, 25_000] }
  return svgOf(520, {
    title: {
      text: 'Latency of add against the rate, with 20 queues',
      subtext: 'a large triangle: the system fell behind',
    },
    legend: { bottom: 10, itemGap: 30 },
    grid: panels.map(({ left }) => ({ left, width: 360, top: 100, bottom: 130 })),
    xAxis: panels.map((_, gridIndex) => ({
      type: 'log',
      gridIndex,
      name: 'jobs/s',
      nameLocation: 'middle',
      nameGap: 28,
      min: Math.min(...rates) / 1.2,
      max: Math.max(...rates) * 1.2,
      axisLabel: ticks,
      axisTick: ticks,
      splitLine: { show: false },
    })),
    yAxis: panels.map(({ name }, gridIndex) => ({
      type: 'log',
      gridIndex,
      name,
      min: 10 ** Math.floor(Math.log10(Math.min(...all.map(({ p50Ms }) => p50Ms)))),
      max: 10 ** Math.ceil(Math.log10(Math.max(...all.map(({ p99Ms }) => p99Ms)))),
    })),
    series: panels.flatMap(({ figure }, panel) =>
      curves.map(({ system, durability, points }, i) => ({
        type: 'line' as const,
        name: `${system}: ${durability}`,
        color: colors[i] ?? '#222',
        symbol: 'circle',
        xAxisIndex: panel,
        yAxisIndex: panel,
        data: points.map(point => ({
          value: [point.rate, point[figure]],
          ...(!point.isSustained && { symbol: 'triangle', symbolSize: 14 }),
        })),
      })),
    ),
  })
}

function svgOf(height: number, option: EChartsOption): string {
  const chart = init(null, null, { renderer: 'svg', ssr: true, width: 900, height })
  chart.setOption({ animation: false, backgroundColor: '#fff', ...option })
  const svg = chart.renderToSVGString()
  chart.dispose()
  return svg
}
