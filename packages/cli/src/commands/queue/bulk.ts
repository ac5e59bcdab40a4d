// Groups, exports and changes all jobs that match a filter: first their count, then the progress.

import { once } from 'node:events'
import { nodeClock } from '@klamm/base/node'
import type { JobState } from '@klamm/client'
import type { ChangeStep } from '@klamm/client/internal'
import {
  changeJobs,
  countJobs,
  countParts,
  exportJobs,
  type JobCount,
  type Selection,
} from '@klamm/inspect'
import { type JobAction, jobStates } from '@klamm/protocol/jobs'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { positive } from '../../arguments.ts'
import { Exit, sigintExitCode } from '../../exit-codes.ts'
import type { GlobalOptions } from '../../options.ts'
import {
  counted,
  isHumanReadable,
  printable,
  printJson,
  printRows,
  printStatus,
} from '../../output.ts'
import { barOf } from '../../progress.ts'
import { stopSignal } from '../../stop-signal.ts'
import { type FilterOptions, filterIn, filterText, withFilters } from './filters.ts'
import { literalParts } from './literal-search.ts'
import { QueueCommand, type RawQueue, warnOfOrder, withQueue } from './open-queue.ts'
import { timeText } from './queue-output.ts'

export interface BulkOptions extends FilterOptions {
  readonly all?: true
  readonly state?: JobState[]
  readonly dryRun?: true
  readonly wideSearch?: true
  readonly yes?: true
}

export interface BulkChange {
  readonly action: JobAction
  /** Unless the options have states or an error. */
  readonly states: readonly JobState[]
  /** Such as `removed`. */
  readonly verb: string
  /** The field of the JSON output with the number of changed jobs. Default: `verb`. */
  readonly field?: string
}

export const confirmation = 'confirm the deletion, which cannot be undone'

export function withBulkOptions(command: Command, states: readonly JobState[] = []): Command {
  if (states.length > 0) {
    command.addOption(
      new Option('-s, --state <states...>', 'only jobs in these states').choices(states),
    )
  }
  return withFilters(command, { isLiteral: true })
    .option(
      '--wide-search',
      'let --search also match a whole tenant or key, and JSON with other indentation',
    )
    .option('--dry-run', 'count the jobs that match, and change nothing')
}

/** Whether the jobs are chosen by options. Throws unless they are chosen in exactly one way. */
export function isBulk(ids: readonly string[], options: BulkOptions): boolean {
  const hasFilter = filterText(options) !== '' || (options.all ?? options.state) !== undefined
  if (ids.length > 0 === hasFilter) {
    throw new InvalidArgumentError('specify either job ids or --all or a filter')
  }
  if (!hasFilter && options.dryRun)
    throw new InvalidArgumentError('--dry-run needs --all or a filter')
  return hasFilter
}

export function requireYes({ yes, dryRun }: BulkOptions): void {
  if (yes || dryRun) return
  const advice = 'with --all or a filter, --dry-run counts the jobs'
  throw new InvalidArgumentError(`required option '--yes' not specified; ${advice}`)
}

/** `errors` lists dead jobs, so an error's id means those unless the states are given. */
function statesOf({ state, error }: BulkOptions, change: BulkChange): readonly JobState[] {
  if (state !== undefined) return state
  if (error === undefined || change.action === 'promote') return change.states
  if (change.action !== 'cancel') return ['dead']
  throw new InvalidArgumentError('--error needs --state here: dead jobs cannot be cancelled')
}

export function changeAll(command: Command, change: BulkChange): Promise<void> {
  const options = command.opts<BulkOptions>()
  const { action, verb, field = verb } = change
  const selection = { ...filterIn(options), states: statesOf(options, change) }
  return withQueue(command, async (queue, globals, kafka) => {
    if (action === 'retry') await warnOfOrder(kafka, queue)
    const report = (done: number, others: Record<string, number> = {}): void => {
      const rest = Object.entries(others).filter(([, jobs]) => jobs > 0)
      const more = rest.map(([label, jobs]) => `, ${jobs} ${label}`).join('')
      if (!isHumanReadable(globals)) printJson({ [field]: done, ...Object.fromEntries(rest) })
      else printStatus(`${verb} ${counted(done, 'job')} in ${queue.name}${more}`)
    }
    let count: JobCount
    let parts: readonly Selection[] = [selection]
    const isDestructive = action === 'remove' || action === 'cancel'
    const byError = isDestructive && options.dryRun === true
    const text = options.wideSearch ? undefined : options.search
    if (text === undefined) count = await countFirst(queue, selection, byError)
    else {
      const { snapshot } = await countJobs(queue, selection, { mayContinue: () => false })
      parts = await literalParts(queue, { ...selection, snapshot }, text)
      count = await countParts(queue, parts, snapshot, byError)
      printCount(queue, selection, count)
    }
    const { total } = count
    if (options.dryRun) return printPreview(globals, count)
    if (total === 0) return report(0)
    const { done, failed, reason, cursor, error } = await untilStopped(verb, moved =>
      changeParts(queue, action, parts, count.snapshot, jobs =>
        moved(Math.min(jobs, total), total),
      ),
    )
    const rest = Math.max(0, total - done - failed)
    report(done, {
      failed,
      [cursor === undefined && error === undefined ? 'skipped' : 'left']: rest,
    })
    if (reason !== undefined) printStatus(`klamm: the first failure: ${reason}`)
    if (error !== undefined) throw error
    if (cursor !== undefined) throw new Exit(sigintExitCode)
    if (failed > 0) throw new Exit('failed')
  })
}

/** The result has a cursor if `mayContinue` has stopped the work. */
async function changeParts(
  queue: RawQueue,
  action: JobAction,
  parts: readonly Selection[],
  snapshot: string,
  mayContinue: (jobs: number) => boolean,
): Promise<ChangeStep> {
  let sum: ChangeStep = { done: 0, failed: 0, cursor: undefined }
  for (const [i, part] of parts.entries()) {
    const before = sum.done + sum.failed
    if (i > 0 && !mayContinue(before)) return { ...sum, cursor: '' }
    const step = await changeJobs(
      queue,
      action,
      { ...part, snapshot },
      { mayContinue: ({ done, failed }) => mayContinue(before + done + failed) },
    )
    const [done, failed] = [sum.done + step.done, sum.failed + step.failed]
    sum = { ...step, done, failed, reason: sum.reason ?? step.reason }
    if ((step.error ?? step.cursor) !== undefined) break
  }
  return sum
}

function printPreview(globals: GlobalOptions, { total, counts, errors, needed }: JobCount): void {
  const shown = errors.slice(0, 5)
  for (const { count, pattern } of shown) printStatus(`  ${count} with ${pattern}`)
  const others = errors.length - shown.length
  if (others > 0) printStatus(`  and ${counted(others, 'other error')}`)
  if (needed !== undefined) {
    const some = needed.by.map(({ queue, id }) => `${id} in ${queue}`).join(', ')
    printStatus(
      `other jobs depend on ${needed.jobs} of them and may fail for good, such as ${some}`,
    )
  }
  if (!isHumanReadable(globals)) printJson({ matched: total, counts, needed })
}

async function countFirst(
  queue: RawQueue,
  selection: Selection,
  byError = false,
): Promise<JobCount> {
  const isDue = everyFewSeconds()
  const mayContinue = ({ total }: JobCount): boolean => {
    if (isDue()) printStatus(`counting: ${counted(total, 'job')} so far`)
    return true
  }
  const count = await countJobs(queue, selection, { byError, mayContinue })
  printCount(queue, selection, count)
  return count
}

function printCount(queue: RawQueue, selection: Selection, count: JobCount): void {
  const parts = Object.entries(count.counts).map(([state, jobs]) => `${jobs} ${state}`)
  const filter = filterText(selection)
  const scope = filter === '' ? `the whole queue ${queue.name}` : `${queue.name} with ${filter}`
  printStatus(
    `${counted(count.total, 'job')} in ${scope}${parts.length > 0 ? ': ' : ''}${parts.join(', ')}`,
  )
}

/** `moved` shows the progress, and returns false after Ctrl-C or SIGTERM. */
async function untilStopped<T>(
  what: string,
  work: (moved: (done: number, total: number) => boolean) => Promise<T>,
): Promise<T> {
  using resources = new DisposableStack()
  const bar = resources.use(barOf(what))
  const on = (signal: NodeJS.Signals, run: () => void): void => {
    process.on(signal, run)
    resources.defer(() => void process.off(signal, run))
  }
  let isStopped = false
  void stopSignal({ on, exit: code => process.exit(code) }, () => nodeClock.monotonicMs()).then(
    () => {
      isStopped = true
    },
  )
  const isDue = everyFewSeconds()
  return await work((done, total) => {
    bar.moved(done, total)
    if (!process.stderr.isTTY && isDue()) bar.note(`${what}: ${done} of ${total}`)
    return !isStopped
  })
}

function everyFewSeconds(): () => boolean {
  let lastMs = nodeClock.monotonicMs()
  return () => {
    const isDue = nodeClock.monotonicMs() - lastMs >= 5_000
    if (isDue) lastMs = nodeClock.monotonicMs()
    return isDue
  }
}

export function errorsCommand(): Command {
  const command = new QueueCommand('errors').description(
    'group the dead jobs by their error, apart from its ids, amounts and addresses',
  )
  return withFilters(command)
    .option('-n, --count <number>', 'the maximum number of errors to show', positive, 20)
    .opened(async ({ queue, globals }, options: FilterOptions & { count: number }) => {
      const selection = { ...filterIn(options), states: ['dead'] } as const
      printErrors(globals, await countFirst(queue, selection, true), options.count)
    })
}

function printErrors(globals: GlobalOptions, { total, errors }: JobCount, limit: number): void {
  const shown = errors.slice(0, limit)
  const beyond = (groups: typeof errors) => groups.reduce((rest, { count }) => rest - count, total)
  const [others, isExact] = [beyond(shown), beyond(errors) === 0]
  if (!isHumanReadable(globals)) {
    printJson({ total, errors: shown, others, isExact })
    return
  }
  printRows(globals, shown, [
    { title: 'ID', cell: ({ id }) => id },
    { title: 'JOBS', cell: ({ count }) => count },
    { title: 'LAST', cell: ({ lastAt }) => timeText(lastAt) },
    { title: 'ERROR', cell: ({ pattern }) => pattern },
  ])
  if (others > 0) printStatus(`and ${counted(others, 'job')} with other errors`)
  if (!isExact) printStatus('there are too many different errors, so a count may be too low')
}

export function exportCommand(): Command {
  const command = new QueueCommand('export')
    .description('print jobs as JSON lines, oldest first, with their payloads and errors')
    .addOption(new Option('-s, --state <state>', 'which jobs').choices(jobStates).default('dead'))
  return withFilters(command).opened(
    async ({ queue }, options: FilterOptions & { state: JobState }) => {
      const { state } = options
      const { total, snapshot } = await countFirst(queue, {
        ...filterIn(options),
        states: [state],
      })
      let done = 0
      const isComplete = await untilStopped('exported', async moved => {
        for await (const lines of exportJobs(queue, { ...filterIn(options), state, snapshot })) {
          done += lines.length
          if (!process.stdout.write(printable(lines.join('')))) await once(process.stdout, 'drain')
          if (!moved(Math.min(done, total), Math.max(1, total))) return false
        }
        return true
      })
      printStatus(`exported ${done} of ${counted(total, 'job')}`)
      if (!isComplete) throw new Exit(sigintExitCode)
    },
  )
}
