// klamm queue state: the state of a queue's keys.

import type { Command } from 'commander'
import { encoded } from '../../consume/record-format.ts'
import {
  exitWith,
  isHumanReadable,
  printable,
  printJson,
  printRows,
  writeFormatted,
} from '../../output.ts'
import { payloadText, printCursor } from './job-output.ts'
import { type PageOptions, QueueCommand } from './open-queue.ts'
import { shortened, timeText } from './queue-output.ts'

type StateOptions = PageOptions & { readonly prefix?: string }

export function stateCommand(): Command {
  return new QueueCommand('state')
    .description('list the keys of a queue with their state, or show the whole state of one key')
    .argument('[key]')
    .option('--prefix <text>', 'only keys that begin with this text')
    .paged('keys', 100)
    .opened(async ({ queue, globals }, key: string | undefined, options: StateOptions) => {
      if (key !== undefined) {
        const state = await queue.getState(key)
        if (state === undefined)
          throw exitWith('notFound', `klamm: the key ${key} has no state in queue ${queue.name}`)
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
    })
}
