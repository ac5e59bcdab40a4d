// From `import` to the first acknowledged record of an embedded cluster: the built package against
// the source of another checkout. Each run is a new process, and the two take turns.

import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { spreadOf, spreadText } from './numbers.ts'

const release = fileURLToPath(new URL('../../scripts/release.ts', import.meta.url))
/** Unmeasured rounds, which fill the page cache and both sides' caches of compiled code. */
const warmUpRounds = 2

interface Cost {
  readonly wallMs: number
  /** User and system time of all threads. */
  readonly cpuMs: number
}

function program(specifier: string, mode: string): string {
  return `
    const [startMs, startCpu] = [performance.now(), process.cpuUsage()]
    const { startCluster } = await import(${JSON.stringify(specifier)})
    const cluster = await startCluster({ zones: 3, mode: '${mode}', logLevel: 'silent' })
    await cluster.ready()
    const producer = cluster.client().producer()
    await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
    const { user, system } = process.cpuUsage(startCpu)
    const cost = { wallMs: performance.now() - startMs, cpuMs: (user + system) / 1000 }
    await producer.close()
    await cluster.close()
    console.log(JSON.stringify(cost))`
}

/** `checkout` must have its dependencies installed. */
export function benchFirstRecord(checkout: string, rounds: number): void {
  const directory = mkdtempSync(join(tmpdir(), 'klamm-first-record-'))
  const source = pathToFileURL(resolve(checkout, 'packages/cluster/src/index.ts')).href
  const measure = (specifier: string, mode: string): Cost => {
    const file = join(directory, 'program.mjs')
    writeFileSync(file, program(specifier, mode))
    return JSON.parse(execFileSync(process.execPath, [file], { encoding: 'utf8' })) as Cost
  }
  try {
    execFileSync(process.execPath, [release, directory])
    console.log(`Node ${process.version}, three brokers, ${rounds} rounds: median (range)\n`)
    console.log('| mode | time | package, ms | source, ms | ratio |\n|---|---|---|---|---|')
    for (const mode of ['inline', 'worker']) {
      const pairs = Array.from({ length: warmUpRounds + rounds }, (_, round): [Cost, Cost] => {
        const early = round % 2 === 0 ? measure(source, mode) : undefined
        return [measure('klamm', mode), early ?? measure(source, mode)]
      })
      report(mode, pairs.slice(warmUpRounds))
    }
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

function report(mode: string, pairs: readonly [Cost, Cost][]): void {
  for (const [name, key] of [
    ['wall', 'wallMs'],
    ['CPU', 'cpuMs'],
  ] as const) {
    const columns = [
      pairs.map(([built]) => built[key]),
      pairs.map(([, source]) => source[key]),
      pairs.map(([built, source]) => built[key] / source[key]),
    ].map(values => spreadText(spreadOf(values)))
    console.log(`| ${[mode, name, ...columns].join(' | ')} |`)
  }
}
