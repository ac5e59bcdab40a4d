// klamm queue import: checks the queues in Redis, copies them, and says what happened.

import { isDeepStrictEqual } from 'node:util'
import type { Kafka } from '@klamm/client'
import { klammNameOf, splitLast } from '@klamm/client/internal/bullmq'
import { type Command, InvalidArgumentError } from 'commander'
import { Exit } from '../../../exit-codes.ts'
import { type GlobalOptions, withAdmin } from '../../../options.ts'
import { counted, printRows, printStatus } from '../../../output.ts'
import { progressOf } from '../../../progress.ts'
import { suggestion } from '../../../similar-name.ts'
import { Copier, type Tally } from './copier.ts'
import { addressOf, RedisServer } from './redis.ts'
import { Refusal, SourceQueue, type Survey } from './source-queue.ts'

interface ImportOptions {
  readonly from: string
  readonly prefix: string
  /** False if `prefix` is only the default. */
  readonly hasPrefix: boolean
  readonly all?: boolean
  readonly names: readonly string[]
}

type Surveys = ReadonlyMap<SourceQueue, Survey>

const repeat = 'run the import again: it copies only what is missing'

const usedRisk =
  'has had jobs in Klamm before its import, so ids may name other jobs than in Redis, and ' +
  'schedulers may have run again; import before the application starts'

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
  const found = await server.queues(options.prefix)
  const chosen = chosenOf(found, options)
  const left = found.filter(each => !chosen.includes(each))
  for (const db of await server.otherDatabases()) {
    printStatus(
      `klamm: database ${db} has BullMQ queues too; to import them, end --from with /${db}`,
    )
  }
  for (const name of await server.unreadableQueues([...found, ...chosen]))
    printStatus(`klamm: not imported: ${name}, which may be a queue of Bull, or is not readable`)
  if (chosen.length === 0) nameLeftOut(left)
  const surveys = await surveyAll(server, chosen, found, options)
  const tallies = await withAdmin(command, async (_admin, _globals, kafka) => {
    const copied = await copyAll(kafka, server, surveys, options)
    // A user who imports in parts needs to know only what remains.
    const isPart = options.hasPrefix || options.names.length > 0
    const present = isPart && left.length > 0 ? await kafka.listQueues() : []
    nameLeftOut(left.filter(each => !present.includes(klammNameOf(each))))
    return copied
  })
  const rows = [...tallies].map(([{ name }, tally]) => ({ queue: name, ...tally }))
  const fields = ['queue', 'jobs', 'schedulers', 'renumbered', 'skipped', 'refused'] as const
  printRows(
    globals,
    rows,
    fields.map(title => ({ title: title.toUpperCase(), cell: row => row[title] })),
  )
  const refused = rows.reduce((sum, row) => sum + row.refused, 0)
  const problems = refused === 0 ? [] : [`${counted(refused, 'item')} could not be copied`]
  const renumbered = rows.reduce((sum, row) => sum + row.renumbered, 0)
  if (options.all && renumbered > 0) problems.push(`${counted(renumbered, 'job')} got another id`)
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

/** Takes and returns qualified names. */
function chosenOf(found: readonly string[], options: ImportOptions): string[] {
  const { prefix, hasPrefix, names, all } = options
  if (names.length > 0) return [...new Set(names)].map(name => `${prefix}:${name}`)
  return found.filter(each => (all && !hasPrefix) || splitLast(each)[0] === prefix)
}

function nameLeftOut(queues: readonly string[]): void {
  for (const [prefix, own] of Map.groupBy(queues.map(splitLast), ([prefix]) => prefix)) {
    const names = own.map(([, name]) => name).join(', ')
    printStatus(`klamm: not imported, with the prefix ${prefix}: ${names}; see --all and --prefix`)
  }
}

/** Nothing is copied unless all queues are ready. */
async function surveyAll(
  server: RedisServer,
  chosen: readonly string[],
  found: readonly string[],
  { prefix, all = false }: ImportOptions,
): Promise<Surveys> {
  const nameOf = (queue: string): string =>
    splitLast(queue)[0] === prefix ? splitLast(queue)[1] : queue
  const surveys = new Map<SourceQueue, Survey>()
  for (const each of chosen) {
    const queue = new SourceQueue(server, each, nameOf(each), all)
    surveys.set(queue, await queue.survey())
  }
  const where = `with the prefix ${prefix} in this database`
  if (surveys.size === 0) failWith([`Redis has no BullMQ queue ${where}`], 'notFound')
  const missing = [...surveys].filter(([, { exists }]) => !exists).map(([{ name }]) => name)
  const known = found.map(nameOf)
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

async function copyAll(
  kafka: Kafka,
  server: RedisServer,
  surveys: Surveys,
  { all }: ImportOptions,
): Promise<ReadonlyMap<SourceQueue, Tally>> {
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
    renumbered(queue, from, to) {
      progress.note(`klamm: job ${from} of the queue ${queue.name} now has the id ${to}`)
    },
    missing(queue, id) {
      const reason = "Redis lacks its data, as after an eviction or with ioredis's keyPrefix"
      if (all) throw new Refusal(reason)
      this.refused(queue, `job ${id}`, reason)
    },
    refused(queue, what, reason) {
      progress.note(`klamm: ${what} of the queue ${queue.name} is not copied: ${reason}`)
    },
  })
  let hasRisk = false
  for (const [queue, survey] of surveys) {
    if (await copier.prepare(queue, survey)) continue
    progress.note(`klamm: the queue ${queue.name} ${usedRisk}`)
    hasRisk = true
  }
  if (all && hasRisk) failWith(['no job was copied; to import all the same, omit --all'], 'failed')
  for (const [queue, survey] of surveys) await copier.copy(queue, survey)
  // After the jobs, which would otherwise be duplicates of themselves.
  for await (const keys of server.scan('*:de:*')) {
    await Promise.all(keys.map(key => copier.copyKey(key)))
  }
  return copier.tallies
}
