// Reads the state of a queue's keys.

import { Buffer } from 'node:buffer'
import { jobLimits } from '@klamm/protocol/jobs'
import { whenPrepared } from '../backend/preparing.ts'
import { defaultWaitMs } from '../common/limits.ts'
import { checkLabel, limitOf } from '../options/options.ts'
import { Payloads } from '../payloads/records.ts'
import { bytesOf, tryDecode } from '../store/job-format.ts'
import { pageAcross } from '../store/merged-pages.ts'
import type { Store } from '../store/store.ts'
import type { StateFilter, StatePage } from '../types/state-types.ts'

export class StateReader {
  readonly #store: Store

  constructor(store: Store) {
    this.#store = store
  }

  /** A `Queue` without the option `state` reads it as JSON. */
  get #values(): Payloads<unknown> {
    const { format, leaders } = this.#store
    return format.state ?? new Payloads('state', leaders.topic, undefined)
  }

  async get(key: string): Promise<unknown> {
    const { leaders, context } = this.#store
    const found = await leaders.withCount(count =>
      leaders.query(leaders.partitionOf(key, count), { op: 'state', key }),
    )
    if (found === null) return undefined
    const [values, bytes] = [this.#values, bytesOf(found.value)]
    await whenPrepared(context, () => values.prepareDecoding(bytes), { timeoutMs: defaultWaitMs })
    return values.decode(bytes, key)
  }

  async page(filter: StateFilter): Promise<StatePage> {
    const { leaders } = this.#store
    const limit = limitOf('getStates', filter, ['cursor', 'prefix'])
    const { prefix = '' } = filter
    if (prefix !== '') checkLabel('prefix', prefix)
    const query = { op: 'states', prefix, limit: Math.min(limit, jobLimits.items) } as const
    const fetch = (at: number, cursor?: string) => leaders.query(at, { ...query, cursor })
    const { items, cursor } = await pageAcross(leaders, fetch, {
      limit,
      cursor: filter.cursor,
      // An item's cursor is the rest of its row's key.
      compare: (a, b) => Buffer.compare(Buffer.from(a.cursor), Buffer.from(b.cursor)),
    })
    const values = this.#values
    if (values.preparesDecoding) await values.prepareListed(items.map(each => bytesOf(each.value)))
    const states = items.map(({ key, value, updatedAt, expiresAt }) => {
      const decoded = tryDecode(values, value, key)
      return { key, value: decoded.value, valueError: decoded.error, updatedAt, expiresAt }
    })
    return { states, cursor }
  }
}
