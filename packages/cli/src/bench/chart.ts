// Renders the charts of a benchmark run as a single HTML file. The file embeds the uPlot chart
// library, so it can be viewed offline.

import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { type RunSettings, summaryOf, unitOf } from './bench-output.ts'
import type { Totals } from './totals.ts'

interface Chart {
  readonly title: string
  readonly x: readonly number[]
  readonly lines: Readonly<Record<string, readonly (number | null)[]>>
  /**
   * If true, each x value is a percentile, given as its number of nines: 2 means 99 %. Otherwise
   * the x values are seconds.
   */
  readonly isNines?: boolean
}

/** The script that draws the charts in the browser. */
const draw = `
const colors = ['#2a7f62', '#3b6fb6', '#c0562f']
const percent = nines => nines == null ? '--' : +(100 - 100 / 10 ** nines).toFixed(4) + ' %'
for (const { title, x, lines, isNines } of charts) {
  const labels = Object.keys(lines)
  const xAxis = isNines
    ? { label: 'percentile', incrs: [1], values: (_, ticks) => ticks.map(percent) }
    : { label: 'seconds' }
  const xSeries = { label: xAxis.label, ...(isNines && { value: (_, nines) => percent(nines) }) }
  new uPlot({
    title, width: 900, height: 280, padding: [10, 40, 0, 0],
    scales: { x: { time: false }, y: { range: (_, min, max) => [0, (max || 1) * 1.05] } },
    axes: [xAxis, { size: 80 }],
    series: [xSeries, ...labels.map((label, i) => ({ label, stroke: colors[i], width: 2 }))],
  }, [x, ...Object.values(lines)], document.body)
}`

export function chartPage(run: RunSettings, totals: Totals): string {
  const { resolve } = createRequire(import.meta.url)
  const uPlot = (file: string): string => readFileSync(resolve(`uplot/dist/${file}`), 'utf8')
  const summary = Object.entries(summaryOf(run, totals.result()))
  const rows = summary.map(([name, text]) => `<tr><th>${name}<td>${escaped(text)}`)
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<title>klamm bench ${run.workload}</title>
<style>
${uPlot('uPlot.min.css')}
body { font: 15px system-ui, sans-serif; width: 900px; margin: 2em auto }
th { text-align: left; padding-right: 1em; white-space: nowrap }
.uplot { margin-top: 2em }
</style>
<h1>klamm bench ${run.workload}</h1>
<table>${rows.join('')}</table>
<script>${uPlot('uPlot.iife.min.js')}</script>
<script>const charts = ${JSON.stringify(chartsOf(run, totals))}${draw}
</script>
`
}

function chartsOf(run: RunSettings, totals: Totals): Chart[] {
  const { timeline, latencyMs } = totals.result()
  const x = timeline.map(({ seconds }) => seconds)
  const unit = `${unitOf(run)}/s`
  const speeds = timeline.map(({ recordsPerSecond }) => recordsPerSecond)
  const throughput = {
    title: `Throughput in ${unit}, including the warm-up`,
    x,
    lines: { [unit]: speeds },
  }
  if (latencyMs === undefined) return [throughput]
  const overTime = (name: 'p50' | 'p99' | 'max') => timeline.map(at => at.latencyMs?.[name] ?? null)
  const nines = Array.from({ length: 101 }, (_, i) => i / 20)
  return [
    throughput,
    {
      title: 'Latency in ms, including the warm-up',
      x,
      lines: { p50: overTime('p50'), p99: overTime('p99'), max: overTime('max') },
    },
    {
      title: 'Latency in ms by percentile',
      x: nines,
      isNines: true,
      lines: { ms: totals.latenciesMs(nines.map(each => 100 - 100 / 10 ** each)) },
    },
  ]
}

function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;')
}
