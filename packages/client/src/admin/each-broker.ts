// Requests that must be sent to every broker individually.

import type { ClientCore } from '../core.ts'
import type { KafkaError } from '../errors.ts'
import { requestEach } from './results.ts'
import {
  type Deadline,
  type ManyOptions,
  type Results,
  settleMany,
  settleOne,
} from './retry-loop.ts'

interface EachBroker<T> {
  /** Describes the request in error messages. */
  readonly name: string
  /** Default: all live brokers. */
  readonly brokerIds?: readonly number[] | undefined
  readonly ask: (brokerId: number, deadline: Deadline) => Promise<T | KafkaError>
}

/** Returns one result per broker. */
export async function requestBrokers<T, O extends ManyOptions>(
  core: ClientCore,
  options: O | undefined,
  { name, brokerIds, ask }: EachBroker<T>,
): Promise<Results<O, number, T>> {
  await settleOne(core, name, options, ({ signal }) => core.metadata.refresh(signal))
  const ids = brokerIds ?? [...core.metadata.brokers.keys()].sort((a, b) => a - b)
  const settings = { name: (id: number) => `${name} of broker ${id}` }
  return settleMany(core, [...new Set(ids)], options, settings, (pending, deadline) => {
    const shares = new Map(pending.map(id => [id, [id]]))
    return requestEach(shares, async id => new Map([[id, await ask(id, deadline)]]))
  })
}
