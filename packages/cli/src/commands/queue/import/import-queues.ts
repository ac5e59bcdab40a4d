// klamm queue import: checks the queues in Redis, copies them, and says what happened.

import { isDeepStrictEqual } from 'node:util'
import type { Kafka } from '@klamm/client'
import { type Command, InvalidArgumentError } from 'commander'
import { Exit } from '../../../exit-codes.ts'
import { type GlobalOptions, withAdmin } from '../../../options.ts'
import { counted, printRows, printStatus } from '../../../output.ts'
import { progressOf } from '../../../progress.ts'
import { suggestion } from '../../../similar-name.ts'
import { Copier, type Tally } from './copier.ts'
import { addressOf, RedisServer } from './redis.ts'
import { SourceQueue, type Survey } from './source-queue.ts'

interface ImportOptions {
  readonly from: string
  readonly prefix: string
  readonly names: readonly string[]
}

type Surveys = ReadonlyMap<SourceQueue, Survey>

const repeat = 'run the import again: it copies only what is missing'

/** Without a terminal, a line of progress is printed after this many jobs. */
const linesEvery = 50_000

export async function importQueues(command: Command, options: ImportOptions): Promise<void> {
  const address = addressOf(options.from, process.env.REDISCLI_AUTH)
  // A URL in the wrong place must not be shown.
  if (options.names.some(name => name === '' || name.includes(':'))) {
    throw new InvalidArgumentError('the name of a BullMQ queue has no colon; use --prefix')
  }
  const globals = command.optsWithGlobals<GlobalOptions>()
  using server = new RedisServer(address, globals.timeout * 1_000)
  await server.connect()
  const surveys = await surveyAll(server, options)
  const tallies = await withAdmin(command, (_admin, _globals, kafka) => copyAll(kafka, surveys))
  const rows = [...tallies].map(([{ name }, tally]) => ({ queue: name, ...tally }))
  const fields = ['queue', 'jobs', 'schedulers', 'renumbered', 'skipped', 'refused'] as const
  printRows(
    globals,
    rows,
    fields.map(title => ({ title: title.toUpperCase(), cell: row => row[title] })),
  )
  const refused = rows.reduce((sum, row) => sum + row.refused, 0)
  const problems = refused === 0 ? [] : [`${counted(refused, 'item')} could not be copied`]
  for (const [queue, before] of surveys) {
    if (isDeepStrictEqual(await queue.survey(), before)) continue
    problems.push(`the queue ${queue.name} has changed in Redis, so jobs may be missing; ${repeat}`)
  }
  failWith(problems, 'failed')
}

function failWith(problems: readonly string[], code: 'failed' | 'notFound'): void {
  for (const problem of problems) printStatus(`klamm: ${problem}`)
  if (problems.length > 0) throw new Exit(code)
}

/** Nothing is copied unless all queues are ready. */
async function surveyAll(server: RedisServer, { prefix, names }: ImportOptions): Promise<Surveys> {
  const chosen = names.length > 0 ? new Set(names) : await server.queueNames(prefix)
  const surveys = new Map<SourceQueue, Survey>()
  for (const name of chosen) {
    const queue = new SourceQueue(server, prefix, name)
    surveys.set(queue, await queue.survey())
  }
  const where = `with the prefix ${prefix} in this database`
  if (surveys.size === 0) failWith([`Redis has no BullMQ queue ${where}`], 'notFound')
  const missing = [...surveys].filter(([, { exists }]) => !exists).map(([{ name }]) => name)
  const known = missing.length > 0 ? await server.queueNames(prefix) : []
  failWith(
    missing.map(name => `Redis has no queue ${name} ${where}${suggestion(name, known)}`),
    'notFound',
  )
  failWith(
    [...surveys].flatMap(([{ name }, survey]) => obstacleOf(name, survey) ?? []),
    'failed',
  )
  return surveys
}

function obstacleOf(name: string, { isPaused, counts }: Survey): string | undefined {
  if (!isPaused) {
    return `the queue ${name} is not paused, so its jobs could run twice; call queue.pause() on Redis`
  }
  if (counts.active === 0) return undefined
  const advice = 'leave a worker running until they have finished, or have stalled and are waiting'
  return `the queue ${name} still has ${counted(counts.active, 'active job')}; ${advice}`
}

async function copyAll(kafka: Kafka, surveys: Surveys): Promise<ReadonlyMap<SourceQueue, Tally>> {
  const counts = [...surveys.values()].flatMap(survey => Object.values(survey.counts))
  const total = counts.reduce((sum, count) => sum + count, 0)
  let done = 0
  using progress = progressOf('jobs and schedulers', repeat)
  await using copier = new Copier(kafka, [...surveys.keys()], {
    progressed(count) {
      done += count
      progress.moved(done, total)
      const isLogged = !process.stderr.isTTY && done % linesEvery < count
      if (isLogged) printStatus(`jobs and schedulers: ${done} of ${total}`)
    },
    refused(queue, what, reason) {
      progress.note(`klamm: ${what} of the queue ${queue.name} is not copied: ${reason}`)
    },
  })
  for (const [queue, survey] of surveys) await copier.prepare(queue, survey)
  for (const [queue, survey] of surveys) await copier.copy(queue, survey)
  return copier.tallies
}
