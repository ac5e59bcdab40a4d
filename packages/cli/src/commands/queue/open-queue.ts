// Opens a queue for a command. Payloads are handled as raw bytes, and the queue's settings are
// never changed.

import { Buffer } from 'node:buffer'
import { type Kafka, KafkaError, type Queue, type Serde } from '@klamm/client'
import { redriveWarning } from '@klamm/client/internal'
import { Command } from 'commander'
import { positive } from '../../arguments.ts'
import { type GlobalOptions, withAdmin } from '../../options.ts'
import { printStatus } from '../../output.ts'
import { suggestion } from '../../similar-name.ts'

export type RawQueue = Queue<Buffer, Buffer, Buffer, Buffer, unknown, Buffer>

const buffers: Serde<Buffer> = { serialize: data => data, deserialize: data => Buffer.from(data) }

/** A migration cannot be undone, so only a command that says so starts one. */
export async function openQueue(
  kafka: Kafka,
  name: string,
  { create = false, migrates = false } = {},
): Promise<RawQueue> {
  try {
    // A queue that is created with a serde for state would keep state.
    const state = create ? undefined : buffers
    return await kafka.queue(name, { create, migrates, data: buffers, result: buffers, state })
  } catch (error) {
    if (!KafkaError.is(error) || error.code !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error
    const hint = suggestion(name, await kafka.listQueues())
    const advice = 'create it with `klamm queue add --create`, or with queue() in a program'
    throw new KafkaError(error.code, `there is no queue ${name}${hint}; ${advice}`, {
      cause: error,
    })
  }
}

/** Opens the queue that is the command's first argument. */
export function withQueue(
  command: Command,
  use: (queue: RawQueue, globals: GlobalOptions, kafka: Kafka) => Promise<void>,
  options?: Opening,
): Promise<void> {
  return withAdmin(command, async (_admin, globals, kafka) => {
    await using queue = await openQueue(kafka, command.processedArgs[0], options)
    await use(queue, globals, kafka)
  })
}

type Opening = Parameters<typeof openQueue>[2]

export interface PageOptions {
  readonly count: number
  readonly cursor?: string
}

interface Opened {
  readonly queue: RawQueue
  readonly globals: GlobalOptions
  readonly kafka: Kafka
}

/** A command whose first argument is a queue. */
export class QueueCommand extends Command {
  readonly #opening: Opening | undefined

  constructor(name: string, opening?: Opening) {
    super(name)
    this.#opening = opening
    this.argument('<queue>')
  }

  paged(items: string, count: number): this {
    return this.option(
      '-n, --count <number>',
      `the maximum number of ${items} to show`,
      positive,
      count,
    ).option('--cursor <cursor>', 'continue after an earlier page, with the same other options')
  }

  /** Like `action`, but opens the queue first. `args` follow the queue's name. */
  opened<Args extends unknown[]>(use: (opened: Opened, ...args: Args) => Promise<void>): this {
    return this.action((_name, ...args) =>
      withQueue(
        this,
        (queue, globals, kafka) => use({ queue, globals, kafka }, ...(args as Args)),
        this.#opening,
      ),
    )
  }
}

/** Call before a retry by a filter. The client itself warns of other retries. */
export async function warnOfOrder(kafka: Kafka, queue: RawQueue): Promise<void> {
  await using core = kafka.core()
  const warning = await redriveWarning(core, queue.name)
  if (warning !== undefined) printStatus(`klamm: ${warning}`)
}

export async function isBullmq(queue: RawQueue): Promise<boolean> {
  return queue.isStore && (await queue.getSummary()).bullmq !== undefined
}
