// Records the disk writes of a writer process, simulates power cuts at random points of the
// recording, and checks each resulting disk state.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type Random, seededRandom } from '@klamm/base'
import { fork, removeDirectory, temporaryDirectory } from '@klamm/base/fixture'
import type { CheckRequest, CheckResult } from './checker.ts'
import { RecordedDisk } from './disk.ts'
import { applyReport, type Guarantees, noGuarantees } from './guarantees.ts'
import { compileRecorder, type DiskEvent, record } from './recording.ts'
import { maxOpenFiles, reportFile } from './test-data.ts'

export interface ExploreOptions {
  readonly seed: number
  readonly states: number
  /** The durability of the writer process. Defaults to 'fsync'. */
  readonly durability?: 'fsync' | 'os' | undefined
  /** The number of power cuts to simulate per recording. */
  readonly statesPerRecording?: number
  /** The fraction of flushes that the disk acknowledges but does not perform. */
  readonly ignoredFlushRate?: number
  /** The name of a bug to inject into the writer. See bugs.ts. */
  readonly bug?: string
  /** Cuts the power only right after events of this kind. */
  readonly cutAfter?: DiskEvent['kind'] | undefined
  /** A module that the writer and the checker process load first. */
  readonly preload?: URL
  /**
   * A checker process to share between explorations, in which case `preload` is ignored. By
   * default each exploration starts its own.
   */
  readonly checker?: Checker
  /** Stops after this many invalid states. */
  readonly maxFindings?: number
  /** Called after each state is checked, with the problem found, if any. */
  readonly onProgress?: (done: number, finding: Finding | undefined) => void
}

const writerPath = fileURLToPath(new URL('./writer.ts', import.meta.url))

/** A module for `preload` that opens LMDB with an option that is unsafe after a power cut. */
export const unsafeLmdb = new URL('./unsafe-lmdb.ts', import.meta.url)

export interface Finding {
  readonly seed: number
  /** The event before which the power was cut. */
  readonly event: number
  readonly problem: string
}

/**
 * Checks `states` disk states and returns the problems found. Returns undefined if the recorder
 * cannot be compiled.
 */
export async function explore(options: ExploreOptions): Promise<readonly Finding[] | undefined> {
  const { states, statesPerRecording = 250, onProgress = () => {} } = options
  const { maxFindings = Number.POSITIVE_INFINITY } = options
  // Use an in-memory file system if there is one, because nothing here depends on a real disk.
  const parent = existsSync('/dev/shm') ? '/dev/shm' : tmpdir()
  const directory = temporaryDirectory(parent)
  using ownChecker = new Checker(options.preload)
  const { checker = ownChecker } = options
  const findings: Finding[] = []
  try {
    const recorder = compileRecorder(directory)
    if (recorder === undefined) return undefined
    for (let done = 0, seed = options.seed; done < states; seed++) {
      const count = Math.min(statesPerRecording, states - done)
      const root = join(directory, `${seed}`)
      const { durability = 'fsync', bug = '' } = options
      const writer = [...checker.nodeOptions, writerPath, root, `${seed}`, '150', durability, bug]
      const events = await recorded(recorder, root, writer)
      for await (const finding of cuts(events, { ...options, seed, count }, checker, directory)) {
        done += 1
        onProgress(done, finding)
        if (finding !== undefined) findings.push(finding)
        if (findings.length >= maxFindings) return findings
      }
    }
    return findings
  } finally {
    removeDirectory(directory)
  }
}

async function recorded(
  recorder: string,
  root: string,
  writer: readonly string[],
): Promise<readonly DiskEvent[]> {
  mkdirSync(root)
  const events = await record(recorder, root, writer)
  rmSync(root, { recursive: true })
  rmSync(`${root}.recorded`)
  return events
}

async function* cuts(
  events: readonly DiskEvent[],
  {
    seed,
    count,
    ignoredFlushRate = 0,
    durability,
    cutAfter,
  }: ExploreOptions & { readonly count: number },
  checker: Checker,
  directory: string,
): AsyncGenerator<Finding | undefined> {
  const random = seededRandom(`cuts ${seed}`)
  const disk = new RecordedDisk()
  const guarantees = noGuarantees()
  const allowed = [...events.keys()].filter(i => !cutAfter || events[i - 1]?.kind === cutAfter)
  const points = Array.from({ length: count }, () => random.pick(allowed)).sort((a, b) => a - b)
  let next = 0
  for (const point of points) {
    for (; next < point; next++)
      replay(events[next] as DiskEvent, disk, guarantees, random, ignoredFlushRate)
    const root = join(directory, 'after')
    writeState(root, disk.survivors(random))
    // Also cover an operator who changes the durability setting at the restart after the power cut.
    const reopenAs = durability === 'os' && point % 2 === 0 ? 'os' : 'fsync'
    // Use the writer's low limit only for some states, because it makes reading the logs reopen
    // files constantly, which is slow.
    const limit = { maxOpenFiles: point % 5 === 0 ? maxOpenFiles : 100 }
    const problem = await checker.check({
      directory: root,
      guarantees,
      durability: reopenAs,
      ...limit,
    })
    rmSync(root, { recursive: true })
    yield problem === undefined ? undefined : { seed, event: point, problem }
  }
}

function replay(
  event: DiskEvent,
  disk: RecordedDisk,
  guarantees: Guarantees,
  random: Random,
  ignoredFlushRate: number,
): void {
  if (event.path === `/${reportFile}`) {
    if (event.kind !== 'write') return
    for (const line of new TextDecoder().decode(event.bytes).trim().split('\n')) {
      applyReport(guarantees, line)
    }
    return
  }
  // Ignore lock files, because their owner does not survive a power cut.
  if (event.path.startsWith('/.lock') || event.path === '/.klamm.lock') return
  if (event.kind === 'flushed' && random.chance(ignoredFlushRate)) return
  disk.apply(event)
}

function writeState(root: string, files: ReadonlyMap<string, Uint8Array | undefined>): void {
  mkdirSync(root)
  for (const [path, content] of files) {
    if (content === undefined) mkdirSync(root + path, { recursive: true })
    else {
      mkdirSync(dirname(root + path), { recursive: true })
      writeFileSync(root + path, content)
    }
  }
}

/**
 * The process that opens and checks each disk state. It is started on demand, and again after a
 * crash.
 */
export class Checker implements Disposable {
  readonly nodeOptions: readonly string[]
  #process: ChildProcess | undefined

  /** `preload` is a module that the checker process and the writer load first. */
  constructor(preload?: URL) {
    this.nodeOptions = preload === undefined ? [] : [`--import=${preload}`]
  }

  async check(request: CheckRequest): Promise<string | undefined> {
    const execArgv = [...this.nodeOptions]
    // The end of a test kills the process.
    if (this.#process?.killed) this.#process = undefined
    this.#process ??= fork(fileURLToPath(new URL('./checker.ts', import.meta.url)), { execArgv })
    const checker = this.#process
    const settled = new AbortController()
    const { signal } = settled
    checker.send(request)
    const [answer, by] = (await Promise.race([
      once(checker, 'message', { signal }),
      once(checker, 'exit', { signal }),
    ])) as [CheckResult | number | null, string | undefined]
    settled.abort()
    if (answer !== null && typeof answer === 'object') return answer.problem
    this.#process = undefined
    return `the checker process crashed on this disk state: it exited with ${answer ?? by}`
  }

  [Symbol.dispose](): void {
    this.#process?.kill('SIGKILL')
  }
}
