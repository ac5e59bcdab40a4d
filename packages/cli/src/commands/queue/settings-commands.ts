// klamm queue settings and alter: the sources of a queue's settings, and an operator's overrides.

import type { SettingInfo, SettingName, SettingValue } from '@klamm/client'
import { type Command, InvalidArgumentError } from 'commander'
import { duration, positive } from '../../arguments.ts'
import { isHumanReadable, printRows, printStatus } from '../../output.ts'
import { concurrency, limitOf, rate, retention } from './job-arguments.ts'
import { isBullmq, QueueCommand, type RawQueue, withQueue } from './open-queue.ts'
import { backoffText, limiterText } from './queue-output.ts'
import { settingNotes } from './setting-notes.ts'

export function settingsCommand(): Command {
  return new QueueCommand('settings')
    .description('show the source of each setting, and those that the code no longer declares')
    .opened(async ({ queue, globals }) => {
      const settings = await queue.describeSettings()
      printRows<SettingInfo>(globals, settings, [
        { title: 'SETTING', cell: each => each.name },
        { title: 'VALUE', cell: each => valueText(each.name, each.value) },
        {
          title: 'SOURCE',
          cell: each => each.source + (each.undeclared ? ', no longer declared' : ''),
        },
        { title: 'DECLARED', cell: each => valueText(each.name, each.declared) },
        { title: 'BY', cell: each => each.declaredBy },
      ])
      if (isHumanReadable(globals))
        for (const note of settingNotes(queue.name, settings)) printStatus(note)
    })
}

const durations: readonly SettingName[] = ['history.age', 'retention', 'deadLetterRetention']

function valueText(name: SettingName, value: SettingValue | undefined): string | undefined {
  if (value === undefined) return undefined
  if (typeof value === 'object') return 'max' in value ? limiterText(value) : backoffText(value)
  if (value === false && name !== 'ordered' && name !== 'priorities') return 'none'
  return durations.includes(name) ? `${value} ms` : `${value}`
}

interface AlterOptions {
  readonly partitions?: number
  readonly deadLetterRetention?: number
  readonly retention?: number
  readonly attempts?: number
  readonly concurrency?: number | 'none'
  readonly rate?: ReturnType<typeof rate>
  readonly untilDeploy?: true
  readonly clear?: SettingName[]
  readonly unset?: SettingName[]
}

/** The flags that differ from the names of their settings. */
const settingsByFlag: ReadonlyMap<string, string> = new Map([
  ['rate', 'limiter'],
  ['dead-letter-retention', 'deadLetterRetention'],
])

function names(text: string, earlier: readonly string[] = []): string[] {
  return [...earlier, ...text.split(',').map(name => settingsByFlag.get(name) ?? name)]
}

export function alterCommand(): Command {
  return new QueueCommand('alter')
    .description('add partitions to a queue, or override its settings until --clear')
    .option('-p, --partitions <count>', 'the new number of partitions', positive)
    .option('--retention <duration>', 'how long consumers can read its topic, or none', retention)
    .option('--dead-letter-retention <duration>', 'such as 12h or 30d', duration)
    .option('--concurrency <jobs>', 'how many jobs run at the same time, or none', concurrency)
    .option('--rate <rate>', 'the limiter: jobs per duration, such as 100/1m, or none', rate)
    .option('--attempts <number>', 'how often each job is tried', positive)
    .option('--until-deploy', 'no override: the next process that declares a setting replaces it')
    .option('--clear <settings>', 'end these overrides, separated by commas', names)
    .option(
      '--unset <settings>',
      'restore the defaults of settings that are no longer declared',
      names,
    )
    .action((name: string, { untilDeploy, ...options }: AlterOptions, command: Command) => {
      if (Object.keys(options).length === 0) {
        const flags = '--concurrency, --partitions, --retention or --dead-letter-retention'
        throw new InvalidArgumentError(
          `--clear, --unset, --rate, --attempts, ${flags} must be given`,
        )
      }
      const { clear = [], unset = [], rate: limiter, ...plain } = options
      const settings = {
        ...plain,
        concurrency: limitOf(plain.concurrency),
        limiter: limitOf(limiter),
      }
      const given = Object.entries(settings).flatMap(([key, value]) =>
        value === undefined ? [] : key,
      )
      const both = clear.find(each => given.includes(each))
      if (both !== undefined)
        throw new InvalidArgumentError(`${both} must not be both set and cleared`)
      // It is opened without options first, so that a misspelled name does not create a queue.
      return withQueue(command, async (queue, _globals, kafka) => {
        await checkBullmq(queue, options)
        if (unset.length > 0) report(unset, await queue.removeSettings(unset), 'stored value')
        if (clear.length > 0) report(clear, await queue.clearOverrides(clear), 'override')
        if (given.length === 0) return
        if (untilDeploy) await endOverrides(queue, given)
        await using _altered = await kafka.queue(name, { ...settings, isOverride: !untilDeploy })
        printStatus(`updated queue ${name}`)
        if (options.attempts !== undefined)
          printStatus(
            "jobs keep their own attempts, including a definition's defaults for their name",
          )
      })
    })
}

async function endOverrides(queue: RawQueue, given: readonly string[]): Promise<void> {
  const overridden = (await queue.describeSettings()).filter(
    ({ name, source }) => source === 'override' && given.includes(name),
  )
  if (overridden.length > 0) await queue.clearOverrides(overridden.map(({ name }) => name))
}

async function checkBullmq(
  queue: RawQueue,
  { deadLetterRetention, attempts }: AlterOptions,
): Promise<void> {
  if ((deadLetterRetention ?? attempts) === undefined || !(await isBullmq(queue))) return
  throw new InvalidArgumentError(
    attempts === undefined
      ? 'a BullMQ queue keeps failed jobs as removeOnFail says'
      : 'the jobs of a BullMQ queue have their own attempts',
  )
}

function report(
  asked: readonly SettingName[],
  changed: readonly SettingName[],
  noun: string,
): void {
  for (const name of asked)
    printStatus(
      changed.includes(name) ? `removed the ${noun} of ${name}` : `${name} has no ${noun}`,
    )
}
