// Renders the charts of a benchmark run as a single HTML file. The file embeds the uPlot chart
// library, so it can be viewed offline.

import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { unitOf } from './figures-text.ts'
import type { Heading, RunReport, SweepReport } from './report.ts'
import { faultLabel, runSummary, type Summary, sweepSummary } from './summary.ts'
import type { Totals } from './totals.ts'

interface Chart {
  readonly title: string
  /** The label of the x axis. A `percentile` is given as its number of nines: 2 means 99 %. */
  readonly xLabel: string
  readonly x: readonly number[]
  readonly lines: Readonly<Record<string, readonly (number | null)[]>>
  /** Vertical lines. */
  readonly marks?: readonly { readonly x: number; readonly label: string }[]
  readonly isLogarithmic?: boolean
}

/** The script that draws the charts in the browser. */
const draw = `
const colors = ['#2a7f62', '#3b6fb6', '#c0562f']
const percent = nines => nines == null ? '--' : +(100 - 100 / 10 ** nines).toFixed(4) + ' %'
const drawMarks = marks => plot => {
  const { ctx, bbox: { left, top, width, height } } = plot
  const ratio = devicePixelRatio
  ctx.save()
  ctx.strokeStyle = ctx.fillStyle = '#a01818'
  ctx.lineWidth = ratio
  ctx.font = 12 * ratio + 'px system-ui, sans-serif'
  ctx.textBaseline = 'top'
  ctx.setLineDash([4 * ratio, 4 * ratio])
  marks.forEach(({ x, label }, i) => {
    const at = plot.valToPos(x, 'x', true)
    if (at < left || at > left + width) return
    const isRight = at > left + 0.8 * width
    ctx.beginPath()
    ctx.moveTo(at, top)
    ctx.lineTo(at, top + height)
    ctx.stroke()
    ctx.textAlign = isRight ? 'right' : 'left'
    ctx.fillText(label, at + (isRight ? -4 : 4) * ratio, top + (i % 4) * 14 * ratio)
  })
  ctx.restore()
}
for (const { title, xLabel: label, x, lines, marks = [], isLogarithmic } of charts) {
  const isNines = label === 'percentile'
  const xAxis = { label, ...(isNines && { incrs: [1], values: (_, ticks) => ticks.map(percent) }) }
  const xSeries = { label, ...(isNines && { value: (_, nines) => percent(nines) }) }
  const xRange = (_, min, max) => [min === x[0] ? 0 : min, max]
  const y = isLogarithmic ? { distr: 3 } : { range: (_, min, max) => [0, (max || 1) * 1.05] }
  const ySeries = Object.keys(lines).map((label, i) => ({ label, stroke: colors[i], width: 2 }))
  new uPlot({
    title, width: 900, height: 280, padding: [10, 40, 0, 0],
    scales: { x: { time: false, range: xRange }, y },
    axes: [xAxis, { size: 80 }],
    series: [xSeries, ...ySeries],
    hooks: { draw: [drawMarks(marks)] },
  }, [x, ...Object.values(lines)], document.body)
}`

export function runPage(report: RunReport, totals: Totals): string {
  return page(report, runSummary(report), runCharts(report, totals))
}

export function sweepPage(report: SweepReport): string {
  const { maxP99Ms, rate } = report.sweep
  const steps = report.sweep.steps.toSorted((a, b) => a.recordsPerSecond - b.recordsPerSecond)
  // A logarithmic axis has no 0.
  const line = (name: 'p50' | 'p99') => steps.map(({ latencyMs }) => latencyMs?.[name] || null)
  const chart = {
    title: 'Latency in ms by throughput',
    xLabel: `${unitOf(report.settings)}/s`,
    x: steps.map(({ recordsPerSecond }) => recordsPerSecond),
    lines: { p50: line('p50'), p99: line('p99'), limit: steps.map(() => maxP99Ms) },
    marks: steps
      .filter(step => step.rate === rate)
      .map(step => ({ x: step.recordsPerSecond, label: 'highest rate' })),
    isLogarithmic: true,
  }
  return page(report, sweepSummary(report), [chart])
}

function page({ settings }: Heading, summary: Summary, charts: readonly Chart[]): string {
  const { resolve } = createRequire(import.meta.url)
  const uPlot = (file: string): string => readFileSync(resolve(`uplot/dist/${file}`), 'utf8')
  const rows = Object.entries(summary).map(([name, text]) => `<tr><th>${name}<td>${escaped(text)}`)
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<title>klamm bench ${settings.workload}</title>
<style>
${uPlot('uPlot.min.css')}
body { font: 15px system-ui, sans-serif; width: 900px; margin: 2em auto }
th { text-align: left; vertical-align: top; padding-right: 1em; white-space: nowrap }
.uplot { margin-top: 2em }
</style>
<h1>klamm bench ${settings.workload}</h1>
<table>${rows.join('')}</table>
<script>${uPlot('uPlot.iife.min.js')}</script>
<script>const charts = ${JSON.stringify(charts)}${draw}
</script>
`
}

function runCharts(
  { settings, timeline, latencyMs, faults = [] }: RunReport,
  totals: Totals,
): Chart[] {
  const marks = faults.flatMap(fault => [
    { x: fault.seconds, label: faultLabel(fault) },
    ...(fault.healedSeconds === undefined ? [] : [{ x: fault.healedSeconds, label: 'healed' }]),
  ])
  const byTime = { xLabel: 'seconds', x: timeline.map(({ seconds }) => seconds), marks }
  const unit = `${unitOf(settings)}/s`
  const speeds = timeline.map(({ recordsPerSecond }) => recordsPerSecond)
  const throughput = {
    title: `Throughput in ${unit}, including the warm-up`,
    ...byTime,
    lines: { [unit]: speeds },
  }
  if (latencyMs === undefined) return [throughput]
  const overTime = (name: 'p50' | 'p99' | 'max') => timeline.map(at => at.latencyMs?.[name] ?? null)
  const nines = Array.from({ length: 101 }, (_, i) => i / 20)
  return [
    throughput,
    {
      title: 'Latency in ms, including the warm-up',
      ...byTime,
      lines: { p50: overTime('p50'), p99: overTime('p99'), max: overTime('max') },
    },
    {
      title: 'Latency in ms by percentile',
      xLabel: 'percentile',
      x: nines,
      lines: { ms: totals.latenciesMs(nines.map(each => 100 - 100 / 10 ** each)) },
    },
  ]
}

function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;')
}
