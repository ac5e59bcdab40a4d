// Saves runs as JSON, one file per compared system, and generates the pages and charts from them.

import { globSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { updateReadme } from '../readme.ts'
import { isMainRun, type Run } from './metrics.ts'
import { resultsPage } from './results-page.ts'
import { summariesOf } from './summary.ts'

export function saveRun(directory: string, run: Run): void {
  mkdirSync(directory, { recursive: true })
  const path = join(directory, `results${suffixOf(run)}.json`)
  writeFileSync(`${path}.partial`, `${JSON.stringify(run, undefined, 2)}\n`)
  renameSync(`${path}.partial`, path)
}

/** Resolves with the paths of the written files. */
export async function writePages(directory: string): Promise<string[]> {
  const runs = globSync('results*.json', { cwd: directory }).map(
    name => JSON.parse(readFileSync(join(directory, name), 'utf8')) as Run,
  )
  if (runs.length === 0)
    throw new Error(`${directory} has no results*.json; run the benchmark with --out first`)
  const checkout = runs.find(({ other, name }) => other === 'checkout' && name === undefined)
  const main = runs.find(isMainRun)
  // The main page includes the run against a checkout.
  const own = runs.filter(run => main === undefined || run !== checkout)
  const files = new Map(own.map(run => [`RESULTS${suffixOf(run)}.md`, resultsPage(run, checkout)]))
  if (main !== undefined) {
    // Loaded late: the more memory this process has, the slower it spawns another.
    const { ratioChart, warmUpChart } = await import('./charts.ts')
    files.set('results.svg', ratioChart(summariesOf(main.results, main.other), main.other))
    files.set('warm-up.svg', warmUpChart(main.warmUps))
    updateReadme(directory)
  }
  for (const [name, text] of files) writeFileSync(join(directory, name), text)
  return [...files.keys()].map(name => join(directory, name))
}

function suffixOf({ other, name }: Run): string {
  return `${other === 'kafka' ? '' : `-${other}`}${name === undefined ? '' : `-${name}`}`
}
