// The registries of a simulated cluster. Requests reach a broker's front without HTTP.

import { Buffer } from 'node:buffer'
import type { Clock } from '@klamm/base/env'
import type { BrokerOptions } from '@klamm/broker'
import { anonymous, type RegistryFront, schemaRegistry } from '@klamm/broker/schema-registry'
import { schemaTaskRunner } from '../../../packages/broker/src/schema-registry/schema-tasks.ts'
import { formatOf } from '../../../packages/schemas/src/index.ts'
import type { Answer } from './load.ts'

/** Loaded before any run, because an import takes real time. */
const avro = await formatOf('AVRO')
const runTask = schemaTaskRunner(() => avro)

/** Longer than a broker takes to give up. */
const clientTimeoutMs = 35_000

interface Port {
  readonly front: RegistryFront
  /** The clock of the broker's process, which stands still while that is frozen or dead. */
  readonly clock: Clock
}

export class Registries {
  readonly #ports = new Map<number, Port>()

  readonly option: NonNullable<BrokerOptions['schemaRegistry']> = context => {
    const { clock } = context.env
    const random = context.env.random.fork('schema thread')
    return schemaRegistry({
      tasks: { run: task => clock.sleep(random.pick([0, 1, 30])).then(() => runTask(task)) },
      serve: async front => {
        this.#ports.set(context.brokerId, { front, clock })
        const close = async () => void this.#ports.delete(context.brokerId)
        return { port: 8081, [Symbol.asyncDispose]: close }
      },
    })(context)
  }

  /** Resolves with undefined if the broker is down, or `isGone` says that it went down. */
  async ask(
    caller: { readonly clock: Clock; readonly isGone: () => boolean },
    brokerId: number,
    line: string,
    body: Uint8Array = new Uint8Array(0),
  ): Promise<Answer | undefined> {
    const port = this.#ports.get(brokerId)
    if (port === undefined) return undefined
    const [method = '', url = ''] = line.split(' ')
    const request = { method, url, body, principal: anonymous, remoteAddress: 'load' }
    const answered = port.clock.sleep(0.1).then(() => port.front.request(request))
    const done = new AbortController()
    const watch = async (): Promise<undefined> => {
      for (let ms = 0; ms < clientTimeoutMs && !caller.isGone(); ms += 200) {
        await caller.clock.sleep(200, done.signal)
      }
    }
    const response = await Promise.race([answered, watch()]).finally(() => done.abort(null))
    return response && { ...response, body: JSON.parse(Buffer.from(response.body).toString()) }
  }
}
