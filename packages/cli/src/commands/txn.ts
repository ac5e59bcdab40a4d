// klamm txn: transactional ids, their transactions, and hanging transactions.

import type { Admin } from '@klamm/client'
import { abortOpenTransaction } from '@klamm/inspect'
import { Command, InvalidArgumentError, Option } from 'commander'
import { nonNegativeInteger } from '../arguments.ts'
import { noticeLimitedView } from '../inspect.ts'
import { withAdmin } from '../options.ts'
import { isHumanReadable, printFields, printJson, printRows, printStatus } from '../output.ts'
import { AdminCommand } from './admin-command.ts'

export function txnCommand(): Command {
  return new Command('txn')
    .description('list, describe and abort transactions; find hanging transactions')
    .addCommand(list())
    .addCommand(describe())
    .addCommand(abort())
}

interface ListOptions {
  readonly state?: readonly string[]
  readonly hanging?: true
  readonly topic?: string
}

function list(): Command {
  return new Command('ls')
    .alias('list')
    .description('list transactional ids and the state of their latest transaction')
    .option('--state <states...>', 'list only transactions in these states, such as Ongoing')
    .addOption(
      new Option(
        '--hanging',
        'list transactions that are open in a partition but unknown to their coordinator',
      ).conflicts('state'),
    )
    .option('-t, --topic <topic>', 'with --hanging: examine only this topic')
    .action(({ state: states, hanging, topic }: ListOptions, command: Command) => {
      if (topic !== undefined && hanging === undefined) {
        throw new InvalidArgumentError('--topic must be combined with --hanging')
      }
      return withAdmin(command, async (admin, globals, kafka) => {
        await noticeLimitedView(kafka)
        if (hanging === undefined) {
          return printRows(globals, await admin.listTransactions({ states }), [
            { title: 'TRANSACTIONAL ID', cell: row => row.transactionalId },
            { title: 'STATE', cell: row => row.state },
            { title: 'PRODUCER ID', cell: row => row.producerId },
            { title: 'COORDINATOR', cell: row => row.coordinatorId },
          ])
        }
        const topics = topic === undefined ? undefined : [topic]
        printRows(globals, await admin.findHangingTransactions({ topics }), [
          { title: 'TOPIC', cell: row => row.topic },
          { title: 'PARTITION', cell: row => row.partition },
          { title: 'START OFFSET', cell: row => row.startOffset },
          { title: 'PRODUCER ID', cell: row => row.producerId },
          { title: 'LAST RECORD', cell: row => timeText(row.lastTimestamp) },
        ])
      })
    })
}

function describe(): Command {
  return new AdminCommand('describe')
    .alias('info')
    .description('show the producer, state and partitions of a transactional id')
    .argument('<transactional-id>')
    .connected(async ({ admin, globals }, id: string) => {
      for (const found of await admin.describeTransactions([id])) {
        if (!isHumanReadable(globals)) return printJson(found)
        printFields(globals, {
          'transactional id': found.transactionalId,
          state: found.state,
          'producer id': found.producerId,
          'producer epoch': found.producerEpoch,
          coordinator: found.coordinatorId,
          started: timeText(found.startTimeMs),
          timeout: `${found.timeoutMs} ms`,
          partitions: found.partitions.map(({ topic, partition }) => `${topic}-${partition}`),
        })
      }
    })
}

interface AbortOptions {
  readonly topic?: string
  readonly partition?: number
  readonly startOffset?: number
}

function abort(): Command {
  return new Command('abort')
    .description(
      'abort the open transaction of a transactional id and fence its producer, or abort a ' +
        'hanging transaction',
    )
    .argument('[transactional-id]')
    .option('-t, --topic <topic>', 'the topic of a hanging transaction')
    .option(
      '-p, --partition <number>',
      'the partition of the hanging transaction',
      nonNegativeInteger,
    )
    .option(
      '--start-offset <offset>',
      'the first offset of the hanging transaction, as shown by `txn ls --hanging`',
      nonNegativeInteger,
    )
    .requiredOption('--yes', 'confirm the abort')
    .action((id: string | undefined, options: AbortOptions, command: Command) => {
      const { topic, partition, startOffset } = options
      if (id !== undefined && (topic ?? partition ?? startOffset) === undefined) {
        return withAdmin(command, admin => abortById(admin, id))
      }
      if (
        id !== undefined ||
        topic === undefined ||
        partition === undefined ||
        startOffset === undefined
      ) {
        const choices = 'a transactional id, or all of --topic, --partition and --start-offset'
        throw new InvalidArgumentError(`specify either ${choices}`)
      }
      return withAdmin(command, async admin => {
        await admin.abortTransaction({ topic, partition, startOffset })
        printStatus(`aborted the transaction at offset ${startOffset} of ${topic}-${partition}`)
      })
    })
}

async function abortById(admin: Admin, id: string): Promise<void> {
  const { isFenced, state } = await abortOpenTransaction(admin, id)
  printStatus(
    isFenced
      ? `fenced the producer of ${id}; its transaction is aborted unless it had just committed`
      : `${id} has no open transaction (state ${state}); nothing was changed`,
  )
}

/** The largest time that a Date can hold. Producers choose their timestamps and may exceed it. */
const maxTimeMs = 8.64e15

/**
 * Formats a time as `2026-01-31 17:05:09 UTC`. The Swedish locale is used because it produces this
 * format.
 */
function timeText(ms: number): string | undefined {
  if (ms < 0 || ms > maxTimeMs) return undefined
  const style = { dateStyle: 'short', timeStyle: 'long', timeZone: 'UTC' } as const
  return new Intl.DateTimeFormat('sv-SE', style).format(ms)
}
