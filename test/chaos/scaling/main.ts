// npm run suite -- chaos:scaling: a service grows from 1 to 3 to 7 instances, shrinks to 3, and has
// each of those replaced, all under queue load. The only commands are starting and stopping
// processes, and the only pacing is their readiness. No `add` may fail, and every job must run.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { openSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { fork, keptDirectory, removeDirectory } from '@klamm/base/fixture'
import { Command, Option } from 'commander'
import { eventually } from '../../integration/eventually.ts'
import { inAnHour } from '../../integration/first-deploy.ts'
import { freePorts } from '../../integration/free-ports.ts'
import { bundledCommand } from '../../integration/package/bundled.ts'
import type { Report } from './instance.ts'

const { stop: how, deploy } = new Command('chaos:scaling')
  .description('scales a service up and down, and replaces its instances, under queue load')
  .addOption(
    new Option('--stop <how>', 'how an instance ends')
      .choices(['close', 'leave', 'kill'])
      .default('close'),
  )
  .option('--deploy', 'also restart the seven instances one by one before scaling down', false)
  .parse()
  .opts<{ stop: 'close' | 'leave' | 'kill'; deploy: boolean }>()

const directory = keptDirectory('scaling')
const firstPort = await freePorts(10)
const addresses = Array.from({ length: 10 }, (_, i) => `127.0.0.1:${firstPort + i}`)
const running = new Map<number, ChildProcess>()
/** Why each instance is not ready, by its latest report. */
const problems = new Map<number, readonly string[]>()
const [added, ran] = [new Set<string>(), new Set<string>()]
const failures: string[] = []
let starts = 0
let runs = 0
let slowestMs = 0

function start(i: number): void {
  const env = {
    ...process.env,
    KLAMM_BROKER_JOIN: addresses.join(),
    KLAMM_BROKER_EXPECT: '1',
    KLAMM_BROKER_BOOTSTRAP: starts === 0 ? inAnHour() : undefined,
    KLAMM_BROKER_DATA_DIRECTORY: join(directory, `data-${i}`),
    KLAMM_BROKER_PEERS_LISTEN: addresses[i],
    KLAMM_BROKER_PEERS_SECRET: 'the secret of the instances in this test',
  }
  const log = openSync(join(directory, `${i}.log`), 'a')
  const args = [bundledCommand, `${i}.${starts++}`, how]
  const program = new URL('./instance.ts', import.meta.url)
  const child = fork(program, args, { env, stdio: ['ignore', log, log, 'ipc'] })
  running.set(i, child)
  problems.set(i, ['starting'])
  child.on('exit', code => {
    if (running.get(i) === child) failures.push(`instance ${i} exited with ${code}`)
  })
  child.on('message', (report: Report) => {
    if (report.kind === 'health') problems.set(i, report.problems)
    else if (report.kind === 'failed') failures.push(`adding ${report.job}: ${report.error}`)
    else (report.kind === 'added' ? added : ran).add(report.job)
    if (report.kind === 'ran') runs += 1
    if (report.kind === 'added') slowestMs = Math.max(slowestMs, report.ms ?? 0)
  })
}

async function stop(i: number): Promise<void> {
  const child = running.get(i)
  running.delete(i)
  child?.kill(how === 'kill' ? 'SIGKILL' : 'SIGTERM')
  const [code] = child === undefined ? [] : await once(child, 'exit')
  if (how !== 'kill' && code !== 0) failures.push(`instance ${i} stopped with ${code}`)
}

/** Waits until all instances are ready, and a job that was added after that has run. */
async function step(name: string, act: () => unknown): Promise<void> {
  const startMs = performance.now()
  slowestMs = 0
  await act()
  for (const i of running.keys()) problems.set(i, ['no report yet'])
  const waiting = () => [...running.keys()].flatMap(i => problems.get(i)?.map(p => `${i}: ${p}`))
  await until(
    () => waiting().length === 0,
    () => `${name}: ${waiting().join('; ')}`,
  )
  const before = [...added]
  await until(
    () => added.size > before.length && before.every(job => ran.has(job)),
    () => `${name}: not run: ${before.filter(job => !ran.has(job)).slice(0, 10)}`,
  )
  const seconds = ((performance.now() - startMs) / 1_000).toFixed(1)
  process.stdout.write(`${name}: ${seconds} s, slowest add ${Math.round(slowestMs)} ms\n`)
}

function until(holds: () => boolean, describe: () => string): Promise<true> {
  const attempt = async () => {
    if (failures.length > 0) throw new Error(failures.slice(0, 10).join('\n'))
    return holds() || undefined
  }
  return eventually(attempt, describe, 240_000)
}

try {
  await step('1 instance', () => start(0))
  await step('1 → 3', () => [1, 2].map(start))
  await step('3 → 7', () => [3, 4, 5, 6].map(start))
  for (const i of deploy ? [6, 5, 4, 3, 2, 1, 0] : [])
    await step(`restart ${i}`, () => stop(i).then(() => start(i)))
  await step('7 → 3', () => Promise.all([3, 4, 5, 6].map(stop)))
  for (const i of [0, 1, 2]) {
    await step(`replace ${i} with ${i + 7}`, async () => {
      await stop(i)
      rmSync(join(directory, `data-${i}`), { recursive: true })
      start(i + 7)
    })
  }
  process.stdout.write(`${added.size} jobs added, none failed; ${runs - ran.size} ran twice\n`)
} catch (error) {
  process.stdout.write(`${error}\nthe logs are in ${directory}\n`)
  process.exitCode = 1
}
const left = [...running.values()].filter(child => child.kill('SIGKILL'))
await Promise.all(left.map(child => once(child, 'exit')))
if (process.exitCode !== 1) removeDirectory(directory)
