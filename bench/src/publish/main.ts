// `npm run bench -- publish [PART…]`: measures the parts that have no result from this build and
// machine, and rewrites the pages after each. The options are listed in bench/README.md.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { readFile, repositoryRoot } from '../../../scripts/repository.ts'
import { untilQuiet } from '../against/quiet.ts'
import { installKlammOnce } from '../against/systems/klamm.ts'
import { type Comparison, saveComparison } from '../comparison.ts'
import { ratesChart } from '../queues/rates-chart.ts'
import { headlinesOf, withHeadlines } from './headlines.ts'
import { pagesOf } from './pages.ts'
import { commandOf, type Part, parts } from './parts.ts'
import { prepare } from './prerequisites.ts'
import { isCurrent, type Origin, originOf, pathOf, resultsIn, type Stored } from './stored.ts'

const flag = { type: 'boolean', default: false } as const
const { values, positionals } = parseArgs({
  options: { out: { type: 'string' }, again: flag, prepare: flag, smoke: flag, 'pages-only': flag },
  allowPositionals: true,
})
const published = join(repositoryRoot, 'bench')
const temporary = (): string => mkdtempSync(join(tmpdir(), 'klamm-bench-publish-'))
const directory = resolve(values.out ?? (values.smoke ? temporary() : published))
const smokeCaveat = '**A smoke test: these figures say nothing about performance.**'

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(1))
try {
  if (values['pages-only']) writePages()
  else await publish()
} catch (error) {
  console.error(error instanceof Error ? error.message : error)
  process.exitCode = 2
}

async function publish(): Promise<void> {
  const unknown = positionals.find(name => !parts.some(part => part.name === name))
  if (unknown !== undefined) throw new Error(`the parts are ${namesOf(parts)}; got '${unknown}'`)
  if (values.smoke && directory === published) throw new Error('a smoke test cannot be published')
  const origin = originOf(repositoryRoot)
  const due = (values.again ? parts : outdated(origin)).filter(
    ({ name }) => positionals.length === 0 || positionals.includes(name),
  )
  const minutes = due.reduce((sum, part) => sum + part.minutes, 0)
  const time = values.smoke ? 'a smoke test' : `about ${minutes} minutes`
  console.error(`Klamm ${origin.build}; to measure: ${namesOf(due) || 'nothing'} (${time})`)
  writePages()
  if (due.length > 0) {
    await prepare(due.flatMap(({ needs }) => needs))
    await installKlammOnce()
  }
  if (values.prepare) return
  for (const part of due) await measure(part, origin)
  const left = namesOf(outdated(origin))
  console.error(`the pages are in ${directory}`)
  console.error(left ? `NOT from this build and machine: ${left}` : 'all parts are from this build')
}

function outdated(origin: Origin): Part[] {
  const results = resultsIn(directory)
  return parts.filter(
    part => !isCurrent(results.get(part.name), origin, commandOf(part, values.smoke)),
  )
}

/** A part that fails keeps its stored result, and does not stop the others. */
async function measure(part: Part, origin: Origin): Promise<void> {
  if (!values.smoke && !(await untilQuiet({ stepMs: 60_000 }, 3_000))) {
    throw new Error(`stopping before ${part.name}; end the other work, and repeat the command`)
  }
  const [command, startMs] = [commandOf(part, values.smoke), performance.now()]
  const found = await run(command, 3 * 60_000 * part.minutes)
  const minutes = ((performance.now() - startMs) / 60_000).toFixed(1)
  console.error(`part ${part.name} ${found ? 'ended' : 'FAILED'} after ${minutes} minutes`)
  // The load generators and some brokers run from source.
  if (originOf(repositoryRoot).code !== origin.code) {
    throw new Error(`the product changed during the run, so ${part.name} is not stored`)
  }
  if (found === undefined) {
    process.exitCode = 1
    return
  }
  const stored: Stored = {
    ...origin,
    date: new Date().toISOString().slice(0, 10),
    command,
    ...found,
    versions: found.versions.filter(version => !/^(Klamm|Node) /.test(version)),
    ...(values.smoke && { caveats: [smokeCaveat] }),
  }
  saveComparison(pathOf(directory, part.name), stored)
  writePages()
}

/** Undefined if the benchmark fails or exceeds the timeout. */
async function run(command: string, timeoutMs: number): Promise<Comparison | undefined> {
  const scratch = temporary()
  const out = join(scratch, 'result.json')
  const args = [join(repositoryRoot, 'scripts/programs.ts'), 'bench', ...command.split(' ')]
  const options = { stdio: 'inherit', timeout: timeoutMs } as const
  const child = spawn(process.execPath, [...args, '--out', out], options)
  const cleanUp = (): void => {
    child.kill()
    rmSync(scratch, { recursive: true, force: true })
  }
  process.once('exit', cleanUp)
  const [status] = await once(child, 'exit')
  const found = status === 0 ? JSON.parse(readFileSync(out, 'utf8')) : undefined
  process.off('exit', cleanUp)
  cleanUp()
  return found
}

function writePages(): void {
  const results = resultsIn(directory)
  const files = pagesOf(results)
  const curves = results.get('rates')?.curves
  if (curves !== undefined) files.set('rates.svg', `${ratesChart(curves)}\n`)
  if (directory !== published) files.set('headlines.md', `${headlinesOf(results)}\n`)
  else files.set('../README.md', withHeadlines(readFile('README.md'), results))
  mkdirSync(directory, { recursive: true })
  for (const [name, text] of files) writeFileSync(join(directory, name), text)
}

function namesOf(some: readonly Part[]): string {
  return some.map(({ name }) => name).join(', ')
}
