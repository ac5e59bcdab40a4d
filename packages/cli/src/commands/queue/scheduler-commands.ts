// klamm queue schedulers and scheduler: lists the schedulers of all queues, and changes one.

import { type JobScheduler, type Kafka, KafkaError } from '@klamm/client'
import { concurrently } from '@klamm/inspect/state/concurrently'
import { Command } from 'commander'
import { positive } from '../../arguments.ts'
import { exitWith, isHumanReadable, printJson, printRows, printStatus } from '../../output.ts'
import { AdminCommand } from '../admin-command.ts'
import { isBullmq, openQueue, QueueCommand, type RawQueue } from './open-queue.ts'
import { parallelQueues, schedulerColumns } from './queue-output.ts'

interface Row extends JobScheduler {
  readonly queue: string
  readonly isBullmq?: true | undefined
}

export function schedulersCommand(): Command {
  return new AdminCommand('schedulers')
    .description('list the schedulers of all queues, or of the given ones')
    .argument('[queues...]')
    .option(
      '-n, --count <number>',
      'the maximum number of schedulers of each queue',
      positive,
      1_000,
    )
    .connected(async ({ globals, kafka }, given: string[], { count }: { count: number }) => {
      const errors: KafkaError[] = []
      const names = given.length > 0 ? [...new Set(given)] : await kafka.listQueues()
      const rows = await concurrently(names, parallelQueues, name =>
        rowsOf(kafka, name, count).catch((error: unknown) => {
          if (!KafkaError.is(error) || names.length === 1) throw error
          printStatus(`klamm: the schedulers of ${name} are unknown: ${error.message}`)
          errors.push(error)
          return []
        }),
      )
      printRows<Row>(globals, rows.flat(), [
        { title: 'QUEUE', cell: each => each.queue },
        ...schedulerColumns<Row>(each => each.isBullmq === true),
        {
          title: 'SOURCE',
          cell: each =>
            each.undeclared ? 'no longer declared' : each.declared ? 'declared' : 'upsert',
        },
      ])
      if (errors.length > 0) throw errors[0]
    })
}

async function rowsOf(kafka: Kafka, name: string, limit: number): Promise<Row[]> {
  await using queue = await openQueue(kafka, name)
  const all = await queue.getJobSchedulers({ limit, removed: true })
  if (all.length === limit)
    printStatus(`${name} may have more than ${limit} schedulers; raise --count`)
  await printProblems(queue)
  const kind = { isBullmq: (all.length > 0 && (await isBullmq(queue))) || undefined }
  return all.map(each => ({ queue: name, ...each, ...kind }))
}

/** A declared scheduler that could not be set has no row. */
async function printProblems(queue: RawQueue): Promise<void> {
  try {
    const { problem } =
      (await queue.describeSettings()).find(({ name }) => name === 'schedulers') ?? {}
    if (problem) printStatus(`${queue.name} has declared schedulers that were not set: ${problem}`)
  } catch (error) {
    if (!KafkaError.is(error)) throw error
    printStatus(
      `it is unknown whether all declared schedulers of ${queue.name} were set: ${error.message}`,
    )
  }
}

export function schedulerCommand(): Command {
  return new Command('scheduler')
    .description('pause, resume, remove or run one scheduler')
    .addCommand(
      action('pause', 'paused', (queue, id) => queue.pauseJobScheduler(id)).description(
        'skip its runs until it is resumed, also after a deploy',
      ),
    )
    .addCommand(
      action('resume', 'resumed', (queue, id) => queue.resumeJobScheduler(id)).description(
        'end a pause, or restore a declared scheduler that was removed',
      ),
    )
    .addCommand(
      action('remove', 'removed', (queue, id) =>
        queue.removeJobScheduler(id, { force: true }),
      ).description('remove it; a declared one stays removed until it is resumed'),
    )
    .addCommand(
      action('run', 'ran', (queue, id) => queue.runJobScheduler(id)).description(
        'add its job now, in addition to its runs',
      ),
    )
}

/** `change` resolves with whether the scheduler exists, or with the id of the job that it added. */
function action(
  name: string,
  verb: string,
  change: (queue: RawQueue, id: string) => Promise<boolean | string | undefined>,
): Command {
  return new QueueCommand(name)
    .argument('<id>', 'as shown by `klamm queue schedulers`')
    .opened(async ({ queue, globals }, id: string) => {
      const result = await change(queue, id)
      if (!result) throw exitWith('notFound', `klamm: queue ${queue.name} has no scheduler ${id}`)
      const jobId = result === true ? undefined : result
      if (!isHumanReadable(globals)) printJson({ queue: queue.name, id, jobId })
      else printStatus(`${verb} scheduler ${id} of ${queue.name}${jobId ? ` as job ${jobId}` : ''}`)
    })
}
