// The commands of `klamm queue` that need a job store: they find and change jobs and tenants.

import { Buffer } from 'node:buffer'
import type { JobChanges, JobFilter, JobRetryOptions } from '@klamm/client'
import { typedJson } from '@klamm/client/internal'
import { readFlow, refusalText, searchJobs } from '@klamm/inspect'
import { jobLimits, jobStates } from '@klamm/protocol/jobs'
import { Command, InvalidArgumentError, Option } from 'commander'
import { duration, positive } from '../../arguments.ts'
import type { Exit } from '../../exit-codes.ts'
import { counted, exitWith, isHumanReadable, printJson, printStatus } from '../../output.ts'
import { futureTime, payloadProblem } from './add-jobs.ts'
import {
  type BulkOptions,
  changeAll,
  confirmation,
  isBulk,
  requireYes,
  withBulkOptions,
} from './bulk.ts'
import { eraseCommand } from './erase-command.ts'
import { type FilterOptions, tenantOption, withFilters } from './filters.ts'
import { concurrency, limitOf, orDefault, priority, rate } from './job-arguments.ts'
import { printFlow, printGroups, printJob, printJobPage } from './job-output.ts'
import { isBullmq, type PageOptions, QueueCommand, type RawQueue, withQueue } from './open-queue.ts'
import { releaseCommand } from './release-command.ts'
import { stateCommand } from './state-command.ts'

export function storeCommands(): Command[] {
  return [
    ...[jobs(), job(), flow()],
    byIds('retry', 'run completed, dead or cancelled jobs again, with all their attempts')
      .option('--from <step>', 'repeat this step and the later ones, and keep the earlier ones')
      .option('--force', 'skip a failed undo, or go on although a step has followed the failure'),
    byIds('promote', 'make delayed jobs due now'),
    releaseCommand(),
    byIds('remove', 'delete jobs that are not running').option('--yes', confirmation),
    ...[update(), signal(), drain(), pausing(true), pausing(false), groups(), setGroup()],
    stateCommand(),
    eraseCommand(),
    upgrade(),
  ]
}

/** Prints why an action did nothing, and returns the exit. */
async function refused(
  queue: RawQueue,
  id: string,
  action: Parameters<typeof refusalText>[2],
): Promise<Exit> {
  const found = await queue.getJob(id)
  const reason = `klamm: ${refusalText(queue.name, id, action, found)}`
  return exitWith(found === undefined ? 'notFound' : 'failed', reason)
}

interface JobsOptions extends FilterOptions, PageOptions, Pick<JobFilter, 'state'> {
  readonly oldest?: true
  readonly stack?: true
}

function jobs(): Command {
  const listing = new QueueCommand('jobs')
    .description('list and search the jobs of a job store, newest first')
    .addOption(new Option('-s, --state <state>', 'only jobs in this state').choices(jobStates))
  return withFilters(listing, { isListing: true })
    .option('--oldest', 'list the oldest jobs first')
    .paged('jobs', 20)
    .option('--stack', 'show each error in full, with its stack trace and causes')
    .opened(async ({ queue, globals }, options: JobsOptions) => {
      const { count: limit, oldest, stack = false, ...filter } = options
      const order = oldest ? 'oldest' : 'newest'
      const page = await searchJobs(queue, {
        ...filter,
        ...(filter.error !== undefined && { state: filter.state ?? 'dead' }),
        search: filter.search || undefined,
        order,
        limit,
      })
      const jobs = page.jobs.map(({ ref: _, bullmqOptions: _options, ...job }) => job)
      const hasCompleted = jobs.some(job => job.state === 'completed')
      printJobPage(globals, { ...page, jobs }, stack, hasCompleted && (await isBullmq(queue)))
    })
}

function job(): Command {
  return new QueueCommand('job')
    .description('show one job with its progress, result, steps, failed attempts and log')
    .argument('<id>')
    .opened(async ({ queue, globals }, id: string) => {
      const found = await queue.getJob(id)
      if (found === undefined) throw await refused(queue, id, 'show')
      printJob(globals, found)
    })
}

function flow(): Command {
  return new QueueCommand('flow')
    .description('show the flow of a job: each job with its state, after those that it depends on')
    .argument('<id>', 'the id of any job of the flow')
    .opened(async ({ queue, globals, kafka }, id: string) => {
      const found = await queue.getJob(id)
      if (found === undefined) throw await refused(queue, id, 'show')
      await using core = kafka.core()
      const jobs = (await readFlow(core, queue.topic, id)) ?? []
      if (jobs.length === 0) throw exitWith('notFound', `klamm: job ${id} is not part of a flow`)
      printFlow(globals, jobs)
      if (jobs.length >= jobLimits.flowJobs) printStatus(`at most ${jobs.length} jobs are shown`)
    })
}

const finished = ['completed', 'dead', 'cancelled'] as const
const removable = jobStates.filter(state => state !== 'active')

const actions = {
  retry: { verb: 'retried', all: 'all dead jobs', states: ['dead'], choices: finished },
  promote: { verb: 'promoted', all: 'all delayed jobs', states: ['delayed'], choices: [] },
  remove: {
    verb: 'removed',
    all: 'all jobs that are not running',
    states: removable,
    choices: removable,
  },
} as const

function byIds(action: keyof typeof actions, description: string): Command {
  const { verb: done, all, states, choices } = actions[action]
  const command = new QueueCommand(action)
    .description(description)
    .argument('[ids...]')
    .option('--all', `${all}; a filter selects among those`)
  return withBulkOptions(command, choices).action(
    (name: string, ids: string[], options: JobRetryOptions & BulkOptions) => {
      const { from, force } = options
      if (action === 'remove') requireYes(options)
      if (isBulk(ids, options)) {
        if (from !== undefined) throw new InvalidArgumentError('--from needs job ids')
        if (force) throw new InvalidArgumentError('--force needs job ids')
        return changeAll(command, { action, states, verb: done })
      }
      return withQueue(command, async (queue, globals) => {
        const changed: string[] = []
        let exit: Exit | undefined
        try {
          for (const id of new Set(ids)) {
            if (await (action === 'retry' ? queue.retry(id, { from, force }) : queue[action](id)))
              changed.push(id)
            else exit = await refused(queue, id, action)
          }
        } finally {
          if (!isHumanReadable(globals)) printJson({ [done]: changed })
          else printStatus(`${done} ${counted(changed.length, 'job')} in ${name}`)
        }
        if (exit !== undefined) throw exit
      })
    },
  )
}

interface UpdateOptions extends Pick<JobChanges, 'priority' | 'attempts' | 'delay'> {
  readonly at?: number
  readonly jobTimeout?: number
  readonly text?: true
}

function update(): Command {
  return new QueueCommand('update')
    .description("change a job's payload or options; a running attempt keeps the old ones")
    .argument('<id>')
    .argument('[data]', 'the new payload as JSON')
    .option('--text', 'the payload is not JSON: store it without checking')
    .option('--priority <priority>', 'high, normal, low or an integer; lower runs first', priority)
    .option('--attempts <number>', 'how often the job is tried', positive)
    .option('--job-timeout <duration>', 'how long an attempt may take', duration)
    .option('--delay <duration>', 'make a waiting or delayed job due after this duration', duration)
    .addOption(
      new Option('--at <time>', 'make it due at this time, such as 2027-01-31T12:00')
        .argParser(futureTime)
        .conflicts('delay'),
    )
    .action(
      (_name: string, id: string, given: string | undefined, options: UpdateOptions, command) => {
        const { text, at: runAt, jobTimeout: timeout, ...rest } = options
        const data = given === undefined ? undefined : Buffer.from(given)
        const problem = data && payloadProblem(data, options)
        if (problem !== undefined) throw new InvalidArgumentError(`the payload is ${problem}`)
        const changes = { ...rest, runAt, timeout, ...(data && { data }) }
        if (Object.values(changes).every(value => value === undefined)) {
          throw new InvalidArgumentError('specify a payload, or an option to change')
        }
        return withQueue(command, async queue => {
          if (!(await queue.update(id, changes))) throw await refused(queue, id, 'update')
          printStatus(`updated job ${id}`)
        })
      },
    )
}

function signal(): Command {
  return new QueueCommand('signal')
    .description('send a value to step.waitForEvent() of a job')
    .argument('<id>')
    .argument('<name>', 'the name of the step, or its event')
    .argument('[value]', 'the value as JSON', json)
    .option('--repeat', 'send it even if the job has had a signal of this name')
    .opened(async ({ queue }, id: string, name: string, given: Json | undefined, { repeat }) => {
      const isSent = await queue.signal(id, name, given?.value, { repeat })
      if (!isSent) throw await refused(queue, id, 'signal')
      printStatus(`sent ${name} to job ${id}`)
    })
}

/** The object keeps commander from taking null for a missing value. */
type Json = { value: unknown }

function json(text: string): Json {
  const parsed = typedJson(text)
  if (typeof parsed === 'string') throw new InvalidArgumentError(parsed)
  return parsed
}

function drain(): Command {
  const command = new QueueCommand('drain').description(
    'delete all waiting and delayed jobs, or those in other states',
  )
  return withBulkOptions(command, removable)
    .option('--yes', confirmation)
    .action((_name: string, options: BulkOptions) => {
      requireYes(options)
      return changeAll(command, {
        action: 'remove',
        states: ['waiting', 'delayed'],
        verb: 'removed',
      })
    })
}

function pausing(paused: boolean): Command {
  const verb = paused ? 'pause' : 'resume'
  return new QueueCommand(verb)
    .description(
      paused ? 'stop all workers from starting jobs; running jobs continue' : 'end a pause',
    )
    .addOption(tenantOption(`${verb} only this tenant`))
    .opened(async ({ queue }, { group }: { group?: string }) => {
      await (group === undefined ? queue[verb]() : queue.setGroup(group, { paused }))
      printStatus(`${verb}d ${group === undefined ? '' : `tenant ${group} of `}queue ${queue.name}`)
    })
}

function groups(): Command {
  return new QueueCommand('tenants')
    .alias('groups')
    .description('list the tenants (groups) of a queue, with their jobs and limits')
    .argument('[tenant]', 'show only this tenant')
    .paged('tenants', 100)
    .opened(async ({ queue, globals }, id: string | undefined, options: PageOptions) => {
      const page = { limit: options.count, cursor: options.cursor }
      printGroups(globals, await queue.getGroups(id === undefined ? page : { ...page, id }))
    })
}

interface GroupLimitOptions {
  readonly concurrency?: number | 'none' | 'default'
  readonly rate?: ReturnType<typeof rate> | 'default'
}

function setGroup(): Command {
  const others = "none, or default for the queue's setting"
  return new Command('set-tenant')
    .alias('set-group')
    .description('give a tenant (group) limits of its own')
    .argument('<queue>')
    .argument('<tenant>')
    .option('--concurrency <jobs>', `a number, ${others}`, orDefault(concurrency))
    .option('--rate <jobs/duration>', `such as 100/1m; ${others}`, orDefault(rate))
    .action((name: string, group: string, options: GroupLimitOptions, command: Command) => {
      if ((options.concurrency ?? options.rate) === undefined) {
        throw new InvalidArgumentError('--concurrency or --rate must be given')
      }
      return withQueue(command, async queue => {
        await queue.setGroup(group, {
          concurrency: options.concurrency === 'default' ? null : limitOf(options.concurrency),
          limiter: options.rate === 'default' ? null : limitOf(options.rate),
        })
        printStatus(`updated tenant ${group} of queue ${name}`)
      })
    })
}

function upgrade(): Command {
  return new QueueCommand('upgrade', { migrates: true })
    .description('migrate a queue in an earlier format, as opening it does; this cannot be undone')
    .opened(async ({ queue, globals }) => {
      await queue.upgrade()
      const counts = await queue.getJobCounts()
      if (isHumanReadable(globals)) printStatus(`Queue ${queue.name} is a job store.`)
      else printJson({ queue: queue.name, isStore: true, counts })
    })
}
