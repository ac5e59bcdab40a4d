// klamm queue: job queues, their jobs and their dead letters.

import type { JobCancelOptions } from '@klamm/client'
import { Command, InvalidArgumentError, Option } from 'commander'
import { duration, parseNameValue, positive } from '../../arguments.ts'
import { Exit } from '../../exit-codes.ts'
import { noticeLimitedView } from '../../inspect.ts'
import { withAdmin } from '../../options.ts'
import { counted, isHumanReadable, printJson, printStatus } from '../../output.ts'
import { AdminCommand } from '../admin-command.ts'
import { type AddOptions, addJobs, futureTime } from './add-jobs.ts'
import {
  type BulkOptions,
  changeAll,
  confirmation,
  errorsCommand,
  exportCommand,
  isBulk,
  requireYes,
  withBulkOptions,
} from './bulk.ts'
import { tenantOption } from './filters.ts'
import { grantCommand } from './grant.ts'
import { priority } from './job-arguments.ts'
import { isBullmq, QueueCommand, withQueue } from './open-queue.ts'
import { type JobState, printJobs, printQueue, printQueues, printStacks } from './queue-output.ts'
import { schedulerCommand, schedulersCommand } from './scheduler-commands.ts'
import { alterCommand, settingsCommand } from './settings-commands.ts'
import { storeCommands } from './store-commands.ts'

export function queueCommand(): Command {
  const queue = new Command('queue')
    .description('list, describe, pause, alter and delete job queues; add, find and change jobs')
    .addCommand(list())
    .addCommand(describe())
    .addCommand(add())
    .addCommand(peek())
    .addCommand(errorsCommand())
    .addCommand(exportCommand())
    .addCommand(redrive())
    .addCommand(discard())
    .addCommand(grantCommand())
    .addCommand(cancel())
    .addCommand(settingsCommand())
    .addCommand(alterCommand())
    .addCommand(schedulersCommand())
    .addCommand(schedulerCommand())
    .addCommand(remove())
    .addCommand(importFromRedis())
  for (const command of storeCommands()) queue.addCommand(command)
  return queue
}

function list(): Command {
  return new AdminCommand('ls')
    .alias('list')
    .description('list all queues with their job counts')
    .connected(async ({ globals, kafka }) => {
      await printQueues(globals, kafka)
      await noticeLimitedView(kafka)
    })
}

function describe(): Command {
  return new QueueCommand('describe')
    .alias('info')
    .description('show the job counts, workers and settings of a queue')
    .opened(({ queue, globals, kafka }) => printQueue(globals, kafka, queue))
}

function add(): Command {
  return new QueueCommand('add')
    .description('add one job, or one for each line of standard input, and print the job ids')
    .argument(
      '[data]',
      'the payload as JSON; if omitted, each line of standard input is a payload or an exported job',
    )
    .option('--name <name>', 'the name of the jobs', 'job')
    .option(
      '--delay <duration>',
      'delay the jobs by this duration, such as 30s, 15m or 7d',
      duration,
    )
    .addOption(
      new Option(
        '--at <time>',
        'delay the jobs until this time, such as 2027-01-31T12:00 (local time unless a time ' +
          'zone is given)',
      )
        .argParser(futureTime)
        .conflicts('delay'),
    )
    .addOption(
      new Option('--priority <priority>', 'an integer, of which the lower runs first, or a name')
        .choices(['high', 'normal', 'low'])
        .argParser(priority),
    )
    .addOption(tenantOption('tenants take turns, and have their own limits'))
    .option('--attempts <number>', "how often each job is tried; default: the queue's", positive)
    .option('--job-timeout <duration>', 'how long an attempt may take', duration)
    .option('-k, --key <key>', 'in an ordered queue, jobs with the same key run in order')
    .option(
      '--id <id>',
      'the id of a single job; the job is dropped if this id was added in the last 24 hours',
    )
    .option('-H, --header <name=value>', 'a header of each job; may be repeated', parseNameValue)
    .option('--text', 'the payloads are not JSON: store them without checking')
    .option('--create', 'create the queue, with default settings, if it does not exist')
    .action((name: string, data: string | undefined, options: AddOptions, command: Command) => {
      if (options.id !== undefined && data === undefined) {
        throw new InvalidArgumentError('--id requires the payload to be given as an argument')
      }
      return withAdmin(command, (admin, globals, kafka) =>
        addJobs({ admin, globals, kafka }, name, data, {
          ...options,
          hasName: command.getOptionValueSource('name') !== 'default',
        }),
      )
    })
}

function peek(): Command {
  return new QueueCommand('peek')
    .description('show jobs without running or changing them')
    .addOption(
      new Option(
        '-s, --state <state>',
        'which jobs to show; "waiting" includes running jobs; "schedulers" shows cron schedules',
      )
        .choices(['waiting', 'delayed', 'dead', 'schedulers'])
        .default('waiting'),
    )
    .option('-n, --count <number>', 'the maximum number of jobs to show', positive, 20)
    .option(
      '--stack',
      'with --state dead: show each error in full, with its stack trace and causes',
    )
    .action((_name, options: { state: JobState; count: number; stack?: true }, command) => {
      if (options.stack && options.state !== 'dead') {
        throw new InvalidArgumentError('--stack must be combined with --state dead')
      }
      return withQueue(command, async (queue, globals) => {
        if (options.stack && isHumanReadable(globals)) await printStacks(queue, options.count)
        else await printJobs(globals, queue, options.state, options.count)
      })
    })
}

function redrive(): Command {
  const command = new QueueCommand('redrive')
    .description('move dead letters back into the queue and reset their attempt count')
    .argument('[ids...]', 'job ids, as shown by `klamm queue peek --state dead`')
    .option('--all', 'redrive all dead letters')
  return withBulkOptions(command).action(deadLetterAction('redrive'))
}

function discard(): Command {
  const command = new QueueCommand('discard')
    .description('delete dead letters')
    .argument('[ids...]', 'job ids, as shown by `klamm queue peek --state dead`')
    .option('--all', 'delete all dead letters')
  return withBulkOptions(command).option('--yes', confirmation).action(deadLetterAction('remove'))
}

function deadLetterAction(method: 'redrive' | 'remove') {
  const [field, verb] = method === 'redrive' ? ['redriven', 'redrove'] : ['discarded', 'discarded']
  return (name: string, given: string[], options: BulkOptions, command: Command) => {
    const ids = [...new Set(given)]
    if (method === 'remove') requireYes(options)
    if (isBulk(ids, options)) {
      const action = method === 'redrive' ? 'retry' : method
      return changeAll(command, { action, states: ['dead'], verb, field })
    }
    return withQueue(command, async (queue, globals) => {
      const count = await queue.deadLetters[method]({ ids })
      if (isHumanReadable(globals)) printStatus(`${verb} ${counted(count, 'job')} in ${name}`)
      else printJson({ [field]: count })
      if (count >= ids.length) return
      printStatus(
        `klamm: ${ids.length - count} of ${counted(ids.length, 'id')} did not match ` +
          `a dead letter in ${name}`,
      )
      throw new Exit('notFound')
    })
  }
}

const cancelTexts = {
  removed: 'is removed and will not run',
  requested: 'is marked as cancelled: if it is waiting or running, a worker drops or aborts it',
}

const bullmqCancelTexts = {
  removed: 'has failed as cancelled, and will not run',
  requested: 'has failed as cancelled, unless it had finished; a running processor is not stopped',
}

function cancel(): Command {
  const states = ['waiting', 'active', 'delayed', 'blocked', 'suspended'] as const
  const command = new QueueCommand('cancel')
    .description('cancel delayed, waiting or running jobs')
    .argument('[ids...]')
    .option('--all', 'all jobs that have not finished; a filter selects among those')
    .option('--children', 'also the jobs that they have invoked, and theirs')
  return withBulkOptions(command, states)
    .option('--yes', 'confirm the cancellation; needed with --all or a filter')
    .action((_name: string, ids: string[], options: BulkOptions & JobCancelOptions) => {
      const { children } = options
      if (isBulk(ids, options)) {
        if (children) throw new InvalidArgumentError('--children needs job ids')
        requireYes(options)
        return changeAll(command, { action: 'cancel', states, verb: 'cancelled' })
      }
      return withQueue(command, async (queue, globals) => {
        const results: { id: string; result: keyof typeof cancelTexts }[] = []
        const texts = (await isBullmq(queue)) ? bullmqCancelTexts : cancelTexts
        try {
          for (const id of new Set(ids))
            results.push({ id, result: await queue.cancel(id, { children }) })
        } finally {
          if (!isHumanReadable(globals)) printJson(results)
          else for (const { id, result } of results) printStatus(`${id} ${texts[result]}`)
        }
      })
    })
}

function remove(): Command {
  return new QueueCommand('delete', { migrates: true })
    .alias('rm')
    .description(
      'delete a queue with all its jobs, schedulers and dead letters; stop its workers first',
    )
    .requiredOption('--yes', confirmation)
    .opened(async ({ queue }) => {
      await queue.delete()
      printStatus(`queue ${queue.name} is deleted`)
    })
}

function importFromRedis(): Command {
  return new Command('import')
    .description('copy the unfinished and failed jobs and the schedulers of paused BullMQ queues')
    .argument('[queues...]', "BullMQ's names of the queues; default: all with the prefix")
    .requiredOption(
      '--from <url>',
      'redis://[user:password@]host:port[/db], or rediss://… for TLS; the password can also be ' +
        'in the variable REDISCLI_AUTH',
    )
    .option('--prefix <prefix>', "BullMQ's prefix of the queues", 'bull')
    .option(
      '--all',
      'also copy completed jobs and, without --prefix, every prefix; fail if an id would change',
    )
    .action(
      async (names: string[], options: { from: string; prefix: string; all?: true }, command) => {
        const { importQueues } = await import('./import/import-queues.ts')
        const hasPrefix = command.getOptionValueSource('prefix') !== 'default'
        await importQueues(command, { ...options, names, hasPrefix })
      },
    )
}
