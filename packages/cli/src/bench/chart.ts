// Renders the charts of a benchmark run as a single HTML file. The file embeds the uPlot chart
// library, so it can be viewed offline.

import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { percentileCharts, roundCharts, sweepCharts, timeCharts } from './chart-data.ts'
import { type Chart, chartScript } from './chart-script.ts'
import type { ComparedRun } from './comparison.ts'
import { unitOf } from './figures-text.ts'
import type { Heading, RunReport, SweepReport } from './report.ts'
import { runSummary, type Summary, sweepSummary } from './summary.ts'
import type { Totals } from './totals.ts'

export function runPage(report: RunReport, totals: Totals, baseline?: ComparedRun): string {
  return page(report, runSummary(report), [
    ...timeCharts(report, `${unitOf(report.settings)}/s`, totals.lateMaxMs),
    ...percentileCharts(totals, report.records),
    ...roundCharts(report.rounds, baseline?.rounds ?? []),
  ])
}

export function sweepPage(report: SweepReport): string {
  const charts = sweepCharts(report.sweep, `${unitOf(report.settings)}/s`)
  return page(report, sweepSummary(report), charts)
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
td { overflow-wrap: anywhere }
.uplot { margin-top: 2em }
</style>
<h1>klamm bench ${settings.workload}</h1>
<table>${rows.join('')}</table>
<script>${uPlot('uPlot.iife.min.js')}</script>
<script>const charts = ${JSON.stringify(charts)}${chartScript}
</script>
`
}

function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;')
}
