// klamm subscription: the queues that topics feed. `klamm queue` has the commands for their jobs.

import { nodeClock } from '@klamm/base/node'
import {
  deleteSubscription,
  describeSubscription,
  replaySubscription,
  type SubscriptionInfo,
  settlePassedOver,
  subscriptionPositionAt,
} from '@klamm/client/internal'
import { readSubscriptions } from '@klamm/inspect/state/subscriptions'
import { parseSubscriptionQueue } from '@klamm/protocol/subscriptions'
import { Argument, Command, InvalidArgumentError, Option } from 'commander'
import { offsetSpecHelp, parseOffsetSpec } from '../arguments.ts'
import { noticeLimitedView } from '../inspect.ts'
import { withAdmin } from '../options.ts'
import {
  counted,
  isHumanReadable,
  printFields,
  printJson,
  printRows,
  printStatus,
  write,
} from '../output.ts'
import { AdminCommand } from './admin-command.ts'
import { timeText } from './queue/queue-output.ts'

export function subscriptionCommand(): Command {
  return new Command('subscription')
    .description('list, describe, replay and delete the subscriptions of topics')
    .addCommand(list())
    .addCommand(describe())
    .addCommand(replay())
    .addCommand(passedOver())
    .addCommand(remove())
}

type Named = Pick<SubscriptionInfo, 'topic' | 'name'>

function subscriptionArgument(): Argument {
  return new Argument(
    '<subscription>',
    'TOPIC:NAME, which is also the name of its queue',
  ).argParser((text): Named => {
    const named = parseSubscriptionQueue(text)
    if (named !== undefined) return named
    throw new InvalidArgumentError('must be TOPIC:NAME, such as orders:billing')
  })
}

function list(): Command {
  return new AdminCommand('ls')
    .alias('list')
    .description('list subscriptions with their lag, missed events and dead letters')
    .argument('[topic]', 'list only those of this topic')
    .connected(async ({ globals, kafka }, topic: string | undefined) => {
      await noticeLimitedView(kafka)
      await using core = kafka.core()
      const rows = await readSubscriptions(core, topic)
      // A misspelled topic is an error. A deleted one may still have subscriptions.
      if (topic !== undefined && rows.length === 0) await core.metadata.topic(topic)
      printRows(globals, rows, [
        { title: 'SUBSCRIPTION', cell: row => row.queue },
        { title: 'LAG', cell: row => (row.isFull ? `${row.lag} (full)` : row.lag) },
        { title: 'MISSED', cell: row => row.missed },
        { title: 'DEAD', cell: row => row.deadLetters },
        { title: 'WORKERS', cell: row => row.workers },
      ])
      for (const { queue, error } of rows) if (error) printStatus(`klamm: ${queue}: ${error}`)
    })
}

function describe(): Command {
  return new AdminCommand('describe')
    .alias('info')
    .description('show the state of a subscription, and its offset and lag in each partition')
    .addArgument(subscriptionArgument())
    .connected(async ({ globals, kafka }, { topic, name }: Named) => {
      await using core = kafka.core()
      const info = await describeSubscription(core, topic, name)
      if (!isHumanReadable(globals)) return printJson(info)
      const { missed, missedAt } = info
      printFields(globals, {
        topic: info.partitions.length > 0 ? topic : `${topic} (does not exist)`,
        queue: info.queue,
        events: info.events ?? 'all',
        lag: `${info.lag} (${info.unread} unread, ${info.lag - info.unread} unfinished)`,
        ...(info.isFull && { full: 'it reads no further event until some of its jobs finish' }),
        missed: missedAt ? `${missed}, last noticed at ${timeText(missedAt)}` : missed,
        ...(info.passedOver && { 'passed over': info.passedOver.count }),
        ...(info.heldKeys && { 'keys held by dead letters': info.heldKeys }),
        'dead letters': info.deadLetters,
        workers: info.workers,
      })
      write('')
      printRows(globals, info.partitions, [
        { title: 'PARTITION', cell: row => row.partition },
        { title: 'OFFSET', cell: row => row.offset },
        { title: 'END', cell: row => row.end },
        { title: 'LAG', cell: row => row.lag },
      ])
    })
}

interface ReplayOptions {
  readonly from: string
  readonly dryRun?: true
  readonly yes?: true
}

function replay(): Command {
  return new Command('replay')
    .description('handle the events from a time again, or skip to it; workers may keep running')
    .addArgument(subscriptionArgument())
    .requiredOption('--from <place>', offsetSpecHelp)
    .option('--dry-run', 'print the new offsets without changing anything')
    .option('--yes', 'confirm that events run again or are skipped')
    .action(({ topic, name }: Named, { from, dryRun, yes }: ReplayOptions, command: Command) => {
      const at = parseOffsetSpec(from, nodeClock.wallMs())
      const start = at === 'earliest' ? 'start' : at === 'latest' ? 'end' : at
      if (!dryRun && !yes) {
        throw new InvalidArgumentError(
          "required option '--yes' not specified; --dry-run shows the effect",
        )
      }
      return withAdmin(command, async (_admin, globals, kafka) => {
        await using core = kafka.core()
        const { partitions } = await describeSubscription(core, topic, name)
        const { offsets } = await subscriptionPositionAt(core, topic, start)
        const rows = partitions.map(({ partition, offset: previous }) => {
          return { partition, previous, offset: offsets[partition] ?? previous }
        })
        if (!dryRun) await replaySubscription(core, topic, name, start)
        printRows(globals, rows, [
          { title: 'PARTITION', cell: row => row.partition },
          { title: 'PREVIOUS', cell: row => row.previous },
          { title: 'OFFSET', cell: row => row.offset },
        ])
        const moved = (sign: number): number =>
          rows.reduce((sum, row) => sum + Math.max(0, sign * (row.offset - row.previous)), 0)
        const effect = `go back by ${counted(moved(-1), 'record')} and skip ${moved(1)}`
        printStatus(`${topic}:${name} ${dryRun ? 'would' : 'will'} ${effect}`)
      })
    })
}

function passedOver(): Command {
  type Options = Partial<Record<'deliver' | 'drop' | 'yes', true>>
  return new Command('passed-over')
    .description('list, deliver or drop the events that had no handler')
    .addArgument(subscriptionArgument())
    .argument('[events...]', 'only the events with these names')
    .option('--deliver', 'deliver those that have a handler now, each once')
    .addOption(new Option('--drop', 'forget them; the topic keeps them').conflicts('deliver'))
    .option('--yes', 'confirm --drop')
    .action(({ topic, name }: Named, names: string[], options: Options, command: Command) => {
      const { deliver, drop, yes } = options
      if (drop && !yes) throw new InvalidArgumentError("required option '--yes' not specified")
      const events = names.length > 0 ? names : undefined
      return withAdmin(command, async (_admin, globals, kafka) => {
        await using core = kafka.core()
        const action = drop ? 'drop' : 'deliver'
        const count =
          (deliver || drop) && (await settlePassedOver(core, topic, name, { action, events }))
        const left = (await describeSubscription(core, topic, name)).passedOver
        const waiting = left ? left.count - left.due : 0
        if (count === undefined) {
          printRows(globals, left?.names.filter(row => events?.includes(row.name) ?? true) ?? [], [
            { title: 'EVENT', cell: row => row.name },
            { title: 'COUNT', cell: row => row.count },
          ])
        } else if (!isHumanReadable(globals)) printJson({ count, waiting })
        else write(`${drop ? 'dropped' : 'delivering'} ${counted(count, 'event')}`)
        if (waiting > 0)
          printStatus(`${counted(waiting, 'event')} left, waiting for a handler or for --deliver`)
      })
    })
}

function remove(): Command {
  return new AdminCommand('delete')
    .alias('rm')
    .description('delete a subscription that has no workers, with its jobs and dead letters')
    .addArgument(subscriptionArgument())
    .requiredOption('--yes', 'confirm the deletion, which cannot be undone')
    .connected(async ({ kafka }, { topic, name }: Named) => {
      await using core = kafka.core()
      await deleteSubscription(core, topic, name)
      printStatus(`${topic}:${name} is deleted; the topic keeps its events`)
    })
}
