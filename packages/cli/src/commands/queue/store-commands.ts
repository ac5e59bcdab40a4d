// The commands of `klamm queue` that need a job store: they find and change jobs and groups.

import { Buffer } from 'node:buffer'
import type { JobChanges, JobFilter, JobRetryOptions, JobState, Kafka } from '@klamm/client'
import { readFlow, refusalText, searchJobs } from '@klamm/inspect'
import { jobLimits, jobStates } from '@klamm/protocol/jobs'
import { Command, InvalidArgumentError, Option } from 'commander'
import { duration, positive } from '../../arguments.ts'
import { Exit } from '../../exit-codes.ts'
import { type GlobalOptions, withAdmin } from '../../options.ts'
import { counted, isHumanReadable, printJson, printStatus } from '../../output.ts'
import { futureTime, payloadProblem } from './add-jobs.ts'
import { concurrency, limitOf, orDefault, priority, rate } from './job-arguments.ts'
import { printFlow, printGroups, printJob, printJobPage } from './job-output.ts'
import { openQueue, type RawQueue } from './open-queue.ts'
import { stateCommand } from './state-command.ts'

export function storeCommands(): Command[] {
  return [
    ...[jobs(), job(), flow()],
    byIds('retry', 'run completed, dead or cancelled jobs again, with all their attempts').option(
      '--from <step>',
      'repeat this step and the later ones, and keep the earlier ones',
    ),
    byIds('promote', 'make delayed jobs due now'),
    byIds('remove', 'delete jobs that are not running').requiredOption('--yes', confirmation),
    ...[update(), signal(), drain(), pausing(true), pausing(false), groups(), setGroup()],
    stateCommand(),
    upgrade(),
  ]
}

const confirmation = 'confirm the deletion, which cannot be undone'
const cursorHelp = 'continue after an earlier page, with the same other options'

function withQueue(
  command: Command,
  use: (queue: RawQueue, globals: GlobalOptions, kafka: Kafka) => Promise<void>,
): Promise<void> {
  return withAdmin(command, async (_admin, globals, kafka) => {
    await using queue = await openQueue(kafka, command.processedArgs[0])
    await use(queue, globals, kafka)
  })
}

/** Prints why an action did nothing, and returns the exit. */
async function refused(
  queue: RawQueue,
  id: string,
  action: Parameters<typeof refusalText>[2],
): Promise<Exit> {
  const found = await queue.getJob(id)
  printStatus(`klamm: ${refusalText(queue.name, id, action, found)}`)
  return new Exit(found === undefined ? 'notFound' : 'failed')
}

interface JobsOptions extends Pick<JobFilter, 'state' | 'name' | 'group' | 'search' | 'cursor'> {
  readonly count: number
  readonly oldest?: true
  readonly stack?: true
}

function jobs(): Command {
  return new Command('jobs')
    .description('list and search the jobs of a job store, newest first')
    .argument('<queue>')
    .addOption(new Option('-s, --state <state>', 'only jobs in this state').choices(jobStates))
    .option('--name <name>', 'only jobs with this name')
    .option('--group <group>', 'only jobs of this group or, in an ordered queue, with this key')
    .option('--search <text>', 'only jobs whose id, name, error or payload contains this text')
    .option('--oldest', 'list the oldest jobs first')
    .option('-n, --count <number>', 'the maximum number of jobs to show', positive, 20)
    .option('--cursor <cursor>', cursorHelp)
    .option('--stack', 'show each error in full, with its stack trace and causes')
    .action((_name: string, options: JobsOptions, command: Command) =>
      withQueue(command, async (queue, globals) => {
        const { count: limit, oldest, stack = false, ...filter } = options
        const order = oldest ? 'oldest' : 'newest'
        printJobPage(globals, await searchJobs(queue, { ...filter, order, limit }), stack)
      }),
    )
}

function job(): Command {
  return new Command('job')
    .description('show one job with its progress, result, steps, failed attempts and log')
    .argument('<queue>')
    .argument('<id>')
    .action((_name: string, id: string, _options: object, command: Command) =>
      withQueue(command, async (queue, globals) => {
        const found = await queue.getJob(id)
        if (found === undefined) throw await refused(queue, id, 'show')
        printJob(globals, found)
      }),
    )
}

function flow(): Command {
  return new Command('flow')
    .description('show the flow of a job: each job with its state, after those that it depends on')
    .argument('<queue>')
    .argument('<id>', 'the id of any job of the flow')
    .action((_name: string, id: string, _options: object, command: Command) =>
      withQueue(command, async (queue, globals, kafka) => {
        const found = await queue.getJob(id)
        if (found === undefined) throw await refused(queue, id, 'show')
        await using core = kafka.core()
        const jobs = (await readFlow(core, queue.topic, id)) ?? []
        if (jobs.length === 0) {
          printStatus(`klamm: job ${id} is not part of a flow`)
          throw new Exit('notFound')
        }
        printFlow(globals, jobs)
        if (jobs.length >= jobLimits.flowJobs) printStatus(`at most ${jobs.length} jobs are shown`)
      }),
    )
}

function byIds(action: 'retry' | 'promote' | 'remove', description: string): Command {
  const done = { retry: 'retried', promote: 'promoted', remove: 'removed' }[action]
  return new Command(action)
    .description(description)
    .argument('<queue>')
    .argument('<ids...>')
    .action((name: string, ids: string[], options: JobRetryOptions, command: Command) =>
      withQueue(command, async (queue, globals) => {
        const changed: string[] = []
        let exit: Exit | undefined
        try {
          for (const id of new Set(ids)) {
            if (await (action === 'retry' ? queue.retry(id, options) : queue[action](id)))
              changed.push(id)
            else exit = await refused(queue, id, action)
          }
        } finally {
          if (!isHumanReadable(globals)) printJson({ [done]: changed })
          else printStatus(`${done} ${counted(changed.length, 'job')} in ${name}`)
        }
        if (exit !== undefined) throw exit
      }),
    )
}

interface UpdateOptions extends Pick<JobChanges, 'priority' | 'attempts' | 'delay'> {
  readonly at?: number
  readonly jobTimeout?: number
  readonly text?: true
}

function update(): Command {
  return new Command('update')
    .description("change a job's payload or options; a running attempt keeps the old ones")
    .argument('<queue>')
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
  return new Command('signal')
    .description('send a value to step.waitForEvent() of a job')
    .argument('<queue>')
    .argument('<id>')
    .argument('<name>', 'the name of the step')
    .argument('[value]', 'the value as JSON', json)
    .action((_queue: string, id: string, name: string, given: [unknown] | undefined, _, command) =>
      withQueue(command, async queue => {
        if (!(await queue.signal(id, name, given?.[0]))) throw await refused(queue, id, 'signal')
        printStatus(`sent ${name} to job ${id}`)
      }),
    )
}

/** The array keeps commander from taking null for a missing value. */
function json(text: string): [unknown] {
  try {
    return [JSON.parse(text)]
  } catch {
    throw new InvalidArgumentError('must be JSON; a string needs double quotes')
  }
}

type Drained = Exclude<JobState, 'active'>

function drain(): Command {
  const states = jobStates.filter(state => state !== 'active')
  return new Command('drain')
    .description('delete all waiting and delayed jobs, or those in other states')
    .argument('<queue>')
    .addOption(new Option('-s, --state <states...>', 'the states to empty').choices(states))
    .option('--group <group>', 'only the jobs of this group')
    .requiredOption('--yes', confirmation)
    .action((name: string, options: { state?: Drained[]; group?: string }, command: Command) =>
      withQueue(command, async (queue, globals) => {
        const removed = await queue.drain({ states: options.state, group: options.group })
        if (isHumanReadable(globals)) printStatus(`removed ${counted(removed, 'job')} from ${name}`)
        else printJson({ removed })
      }),
    )
}

function pausing(paused: boolean): Command {
  const verb = paused ? 'pause' : 'resume'
  return new Command(verb)
    .description(
      paused ? 'stop all workers from starting jobs; running jobs continue' : 'end a pause',
    )
    .argument('<queue>')
    .option('--group <group>', `${verb} only this group`)
    .action((name: string, { group }: { group?: string }, command: Command) =>
      withQueue(command, async queue => {
        await (group === undefined ? queue[verb]() : queue.setGroup(group, { paused }))
        printStatus(`${verb}d ${group === undefined ? '' : `group ${group} of `}queue ${name}`)
      }),
    )
}

function groups(): Command {
  return new Command('groups')
    .description('list the groups (tenants) of a queue, with their jobs and limits')
    .argument('<queue>')
    .argument('[group]', 'show only this group')
    .option('-n, --count <number>', 'the maximum number of groups to show', positive, 100)
    .option('--cursor <cursor>', cursorHelp)
    .action((_name, id: string | undefined, options: { count: number; cursor?: string }, command) =>
      withQueue(command, async (queue, globals) => {
        const page = { limit: options.count, cursor: options.cursor }
        printGroups(globals, await queue.getGroups(id === undefined ? page : { ...page, id }))
      }),
    )
}

interface GroupLimitOptions {
  readonly concurrency?: number | 'none' | 'default'
  readonly rate?: ReturnType<typeof rate> | 'default'
}

function setGroup(): Command {
  const others = "none, or default for the queue's setting"
  return new Command('set-group')
    .description('give a group (tenant) limits of its own')
    .argument('<queue>')
    .argument('<group>')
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
        printStatus(`updated group ${group} of queue ${name}`)
      })
    })
}

function upgrade(): Command {
  return new Command('upgrade')
    .description('turn a queue from before 0.3.0 into a job store; this cannot be undone')
    .argument('<queue>')
    .action((_name: string, _options: object, command: Command) =>
      withQueue(command, async (queue, globals) => {
        await queue.upgrade()
        const counts = await queue.getJobCounts()
        if (isHumanReadable(globals)) printStatus(`Queue ${queue.name} is a job store.`)
        else printJson({ queue: queue.name, isStore: true, counts })
      }),
    )
}
