// Runs the parts of the long tier as child processes, several at a time, and counts their tests.

import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { killGroup, spawn } from '@klamm/base/fixture'
import { repositoryRoot } from '../../scripts/repository.ts'

export interface Part {
  readonly name: string
  /** Node's arguments. */
  readonly args: readonly string[]
  readonly env?: Readonly<Record<string, string>>
  /** Whether it runs before the other parts, alone, and prints its output as it comes. */
  readonly runsAlone?: boolean
  /** Why the part cannot run on this machine. It then counts as one skipped test. */
  readonly obstacle?: string | undefined
}

export interface Counts {
  readonly passed: number
  readonly failed: number
  readonly skipped: number
}

interface Result extends Counts {
  readonly failures?: readonly string[]
}

export interface RunOptions {
  /** How many parts run at a time. */
  readonly jobs: number
  /**
   * A part is killed, and fails, after this time. For one that runs alone, the time starts again
   * with each test file that ends.
   */
  readonly hangMs: number
  /** Kills the running parts, which fail, as do those that have not started. */
  readonly signal: AbortSignal
  readonly print: (text: string) => void
}

/** The end of a part's output that is kept, to be shown if the part fails. */
const maxOutputLength = 100_000

/** As Vitest reports it. */
const endOfFile = /\.test\.ts \(\d+ tests?\b/
/** Vitest's. Without it, every broker process would strip the types of its source again. */
const compileCache = join(repositoryRoot, 'node_modules/.cache/compile-cache')

const nothing: Counts = { passed: 0, failed: 0, skipped: 0 }

/**
 * Starts the parts in order, and prints a line with the time of each when it ends. The failures are
 * listed again at the end, which may be all that is kept of a long log.
 */
export async function runParts(parts: readonly Part[], options: RunOptions): Promise<Counts> {
  const results: Result[] = []
  for (const part of parts) if (part.runsAlone) results.push(await runPart(part, options))
  const waiting = parts.filter(({ runsAlone }) => !runsAlone).values()
  const work = async (_: unknown, lane: number): Promise<void> => {
    for (const part of waiting) {
      const env = { ...part.env, LONG_TIER_LANE: `${lane}` }
      results.push(await runPart({ ...part, env }, options))
    }
  }
  await Promise.all(Array.from({ length: options.jobs }, work))
  for (const { failures = [] } of results) for (const line of failures) options.print(line)
  const sum = (key: keyof Counts): number => results.reduce((all, each) => all + each[key], 0)
  return { passed: sum('passed'), failed: sum('failed'), skipped: sum('skipped') }
}

export function countsText({ passed, failed, skipped }: Counts): string {
  return `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`
}

export function timeLine(ms: number, name: string, result = ''): string {
  return `${(ms / 1_000).toFixed(1).padStart(7)} s  ${name.padEnd(26)}${result}`.trimEnd()
}

async function runPart(part: Part, options: RunOptions): Promise<Result> {
  const { signal, print } = options
  const { name, args, env = {}, obstacle } = part
  if (obstacle !== undefined) {
    print(timeLine(0, name, `SKIPPED: ${obstacle}`))
    return { ...nothing, skipped: 1 }
  }
  if (signal.aborted) return { ...nothing, failed: 1 }
  const startMs = performance.now()
  const { isOk, output } = await execute(part, options)
  const counts = countsOf(output, isOk)
  if (counts.failed > 0) {
    const command = [...Object.entries(env).map(pair => pair.join('=')), 'node', ...args].join(' ')
    print(`\n${name} failed: ${command}\n${part.runsAlone ? '' : `${output.trimEnd()}\n`}`)
  }
  print(timeLine(performance.now() - startMs, name, countsText(counts)))
  return counts.failed > 0 ? { ...counts, failures: failuresOf(name, output) } : counts
}

/** The lines of scripts/summary-reporter.ts, or else the end of the output. */
function failuresOf(name: string, output: string): string[] {
  const end = output.slice(-600).replaceAll(/\s+/g, ' ')
  return output.match(/^FAILED: .*/gm)?.slice(0, 20) ?? [`FAILED: ${name}: …${end}`]
}

/** A part without a count of its own is one test. A part that ended badly did not pass. */
function countsOf(output: string, isOk: boolean): Counts {
  const line = [...output.matchAll(/^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$/gm)].at(-1)
  if (line === undefined) return { ...nothing, [isOk ? 'passed' : 'failed']: 1 }
  const [passed = 0, failed = 0, skipped = 0] = line.slice(1).map(text => Number(text ?? 0))
  return { passed, failed: isOk ? failed : Math.max(1, failed), skipped }
}

async function execute(
  { name, args, env, runsAlone }: Part,
  { signal: interrupt, hangMs, print }: RunOptions,
) {
  // With a process group of its own, a part can be killed together with the brokers it started.
  const child = spawn(process.execPath, args, {
    cwd: repositoryRoot,
    // SEEDS would override the fixed seeds.
    env: {
      ...process.env,
      SEEDS: undefined,
      NO_COLOR: '1',
      NODE_COMPILE_CACHE: compileCache,
      ...env,
    },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  })
  let output = ''
  const keep = (text: string): void => {
    output = `${output}${text}`.slice(-maxOutputLength)
  }
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', keep)
    if (!runsAlone) continue
    createInterface(stream).on('line', line => {
      if (endOfFile.test(line)) timer.refresh()
      print(line)
    })
  }
  const kill = (): void => killGroup(child)
  const timer = setTimeout(() => {
    print(`${name} is killed: no result after ${hangMs / 60_000} minutes`)
    kill()
  }, hangMs)
  interrupt.addEventListener('abort', kill)
  // Processes that a failed part leaves behind would keep its output open.
  child.once('exit', kill)
  try {
    const [code] = await once(child, 'close')
    return { isOk: code === 0, output }
  } finally {
    clearTimeout(timer)
    interrupt.removeEventListener('abort', kill)
  }
}
