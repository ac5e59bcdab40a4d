// A schema registry that is a script, and runs in virtual time.

import { Buffer } from 'node:buffer'
import { seededRandom } from '@klamm/base'
import type { Serde } from '@klamm/client'
import { avro, SchemaRegistry } from '@klamm/client/schema-registry'
import type { Simulation } from 'klamm/simulation'

export interface Order {
  readonly n: number
}

function schemaNamed(doc: string): object {
  return { type: 'record', name: 'Order', doc, fields: [{ name: 'n', type: 'int' }] }
}

/** An `Order` below 64 in the wire format. */
export function record(id: number, n: number): Buffer {
  return Buffer.from([0, 0, 0, 0, id, 2 * n])
}

export type Answer = readonly [status: number, body: unknown]

export class ScriptedRegistry {
  readonly schemas = ['first', 'second'].map(doc => JSON.stringify(schemaNamed(doc)))
  outage: Answer | 'refused' | undefined
  /** The id of a schema that clients may not read. */
  forbidden: number | undefined
  requests = 0
  readonly #world: Simulation

  constructor(world: Simulation) {
    this.#world = world
  }

  /** Each serde has a client of its own, and so an empty cache. */
  serde(doc?: string): Serde<Order> {
    const { clock } = this.#world
    const env = { clock, random: seededRandom(1), send: this.#send }
    const registry = new SchemaRegistry({ url: 'http://registry.invalid', env })
    return avro(registry, doc === undefined ? {} : { schema: schemaNamed(doc) })
  }

  readonly #send = async (request: { path: string; body: Uint8Array | undefined }) => {
    this.requests += 1
    await this.#world.clock.sleep(20)
    if (this.outage === 'refused') throw new Error('connect ECONNREFUSED')
    const [status, body] = this.outage ?? this.#answer(request.path, `${request.body}`)
    return { status, body: Buffer.from(JSON.stringify(body)) }
  }

  #answer(path: string, body: string): Answer {
    if (path.startsWith('/schemas/ids/')) {
      if (Number.parseInt(path.slice(13), 10) === this.forbidden) {
        return [403, { error_code: 40301, message: 'not allowed' }]
      }
      const schema = this.schemas[Number(path.split('/')[3]) - 1]
      return schema ? [200, { schema }] : [404, { error_code: 40403, message: 'Schema not found' }]
    }
    const { schema } = JSON.parse(body)
    if (schema.includes('incompatible')) return [409, { error_code: 409, message: 'n was removed' }]
    if (!this.schemas.includes(schema)) this.schemas.push(schema)
    return [200, { id: this.schemas.indexOf(schema) + 1 }]
  }
}
