// klamm queue state: the state of a queue's keys.

import { Command } from 'commander'
import { positive } from '../../arguments.ts'
import { encoded } from '../../consume/record-format.ts'
import { Exit } from '../../exit-codes.ts'
import { withAdmin } from '../../options.ts'
import {
  isHumanReadable,
  printable,
  printJson,
  printRows,
  printStatus,
  writeFormatted,
} from '../../output.ts'
import { payloadText, printCursor } from './job-output.ts'
import { openQueue } from './open-queue.ts'
import { shortened, timeText } from './queue-output.ts'

interface StateOptions {
  readonly prefix?: string
  readonly count: number
  readonly cursor?: string
}

export function stateCommand(): Command {
  return new Command('state')
    .description('list the keys of a queue with their state, or show the whole state of one key')
    .argument('<queue>')
    .argument('[key]')
    .option('--prefix <text>', 'only keys that begin with this text')
    .option('-n, --count <number>', 'the maximum number of keys to show', positive, 100)
    .option('--cursor <cursor>', 'continue after an earlier page, with the same other options')
    .action((name: string, key: string | undefined, options: StateOptions, command: Command) =>
      withAdmin(command, async (_admin, globals, kafka) => {
        await using queue = await openQueue(kafka, name)
        if (key !== undefined) {
          const state = await queue.getState(key)
          if (state === undefined) {
            printStatus(`klamm: the key ${key} has no state in queue ${name}`)
            throw new Exit('notFound')
          }
          const [value, valueEncoding] = encoded(state)
          if (isHumanReadable(globals)) writeFormatted(printable(payloadText(state) ?? ''))
          else printJson({ key, value, valueEncoding })
          return
        }
        const { prefix, count: limit } = options
        const { states, cursor } = await queue.getStates({ prefix, limit, cursor: options.cursor })
        if (!isHumanReadable(globals)) {
          const withText = states.map(state => {
            const [value, valueEncoding] = encoded(state.value ?? null)
            return { ...state, value, valueEncoding }
          })
          printJson({ states: withText, cursor: cursor ?? null })
          return
        }
        printRows(globals, states, [
          { title: 'KEY', cell: state => state.key },
          { title: 'UPDATED', cell: ({ updatedAt }) => timeText(updatedAt) },
          { title: 'EXPIRES', cell: ({ expiresAt }) => expiresAt && timeText(expiresAt) },
          { title: 'VALUE', cell: ({ value }) => shortened(payloadText(value) ?? '') },
        ])
        printCursor(cursor)
      }),
    )
}
