// Finds the coordinator of a group or transactional id and caches it until a caller invalidates it.
// Concurrent lookups share one request (KIP-699).

import type { BackoffOptions } from '@klamm/base'
import type { TaskScope } from '@klamm/base/env'
import { errorNameOf, FindCoordinator, type ResponseOf } from '@klamm/protocol'
import type { ClientEnv } from '../env.ts'
import { KafkaError } from '../errors.ts'
import { requestAnyBroker } from '../network/any-broker.ts'
import type { BrokerAccess, Target } from '../network/brokers.ts'
import { type ProblemWatch, retrying } from '../network/retry.ts'
import { within } from '../network/with-timeout.ts'
import { Batcher } from './batcher.ts'

export type CoordinatorType = 'group' | 'transaction'

export interface FindOptions {
  readonly signal?: AbortSignal | undefined
  /** How long to wait for a coordinator. Default: the client's `requestTimeoutMs`. */
  readonly timeoutMs?: number | undefined
}

export interface CoordinatorsDependencies {
  readonly env: ClientEnv
  readonly brokers: BrokerAccess
  readonly problem?: ProblemWatch
  readonly scope: TaskScope
  readonly requestTimeoutMs: number
  readonly retry: BackoffOptions
}

type Found = ReadonlyMap<string, number | KafkaError>
type Answer = ResponseOf<typeof FindCoordinator>['coordinators'][number]

const keyTypes = { group: 0, transaction: 1 } as const

/** The first FindCoordinator version that accepts several keys. */
const manyKeysVersion = 4

export class Coordinators {
  readonly #deps: CoordinatorsDependencies
  readonly #known = { group: new Map<string, number>(), transaction: new Map<string, number>() }
  readonly #ask = {
    group: new Batcher(keys => this.#request('group', keys)),
    transaction: new Batcher(keys => this.#request('transaction', keys)),
  }

  /**
   * Former coordinators that were unreachable or returned NOT_COORDINATOR. The next FindCoordinator
   * request goes to a random broker that is not in this set. The broker is chosen at random because
   * a broker that is cut off from the cluster may keep naming the wrong coordinator. Undefined
   * unless the last lookup failed or its result proved wrong.
   */
  #staleBrokers: Set<number> | undefined

  constructor(deps: CoordinatorsDependencies) {
    this.#deps = deps
  }

  /**
   * Resolves with the coordinator's broker id, after adding its address to `Brokers`. Retries while
   * there is no coordinator. Rejects with the last attempt's error (such as
   * COORDINATOR_NOT_AVAILABLE), GROUP_AUTHORIZATION_FAILED, ERR_ABORTED or ERR_CLOSED.
   */
  async find(type: CoordinatorType, key: string, options: FindOptions = {}): Promise<number> {
    const known = this.#known[type].get(key)
    if (known !== undefined) return known
    const { env, requestTimeoutMs, retry, scope, problem } = this.#deps
    const { clock } = env
    const { signal } = options
    const deadlineMs = clock.monotonicMs() + (options.timeoutMs ?? requestTimeoutMs)
    return retrying(env, { retry, deadlineMs, signal, closed: scope.signal, problem }, async () => {
      const remainingMs = Math.max(0, deadlineMs - clock.monotonicMs())
      const asked = this.#ask[type].ask([key])
      const what = `looking up the coordinator of ${key}`
      const found = await within(asked, clock, remainingMs, what, { signal })
      const brokerId = found.get(key)
      if (typeof brokerId === 'number') return brokerId
      throw brokerId ?? notAvailable(key)
    })
  }

  /** Evicts a cached coordinator, after NOT_COORDINATOR or when it is unreachable. */
  forget(type: CoordinatorType, key: string): void {
    const brokerId = this.#known[type].get(key)
    if (brokerId === undefined) return
    this.#known[type].delete(key)
    this.#staleBrokers ??= new Set()
    this.#staleBrokers.add(brokerId)
  }

  async #request(type: CoordinatorType, keys: readonly string[]): Promise<Found> {
    const options = { ...this.#deps, avoided: this.#staleBrokers }
    this.#staleBrokers = undefined
    // `requestAnyBroker` may ask two brokers. Only the response that it returns is cached, so a
    // late response from a stalled broker cannot overwrite the cache.
    const { clock } = this.#deps.env
    const [problem, startMs] = [
      this.#deps.problem?.of('finding a coordinator'),
      clock.monotonicMs(),
    ]
    const asked = requestAnyBroker(options, (target, timeoutMs) =>
      this.#requestFrom(target, timeoutMs, type, keys),
    )
    asked.catch(error => problem?.failed(error, type, clock.monotonicMs() - startMs))
    const found = new Map<string, number | KafkaError>()
    for (const { key, nodeId, host, port, errorCode, errorMessage } of await asked) {
      if (errorCode !== 0 || nodeId < 0) {
        this.#staleBrokers ??= new Set()
        found.set(key, failure(key, errorCode, errorMessage))
        problem?.failed(found.get(key), type)
        continue
      }
      this.#deps.brokers.learn([{ id: nodeId, host, port, rack: null }])
      this.#known[type].set(key, nodeId)
      found.set(key, nodeId)
      problem?.succeeded(type)
    }
    return found
  }

  async #requestFrom(
    target: Target,
    timeoutMs: number,
    type: CoordinatorType,
    keys: readonly string[],
  ): Promise<Answer[]> {
    const { brokers } = this.#deps
    const version = await brokers.versionFor(target, FindCoordinator, { timeoutMs })
    const groups = version >= manyKeysVersion ? [keys] : keys.map(key => [key])
    const answers: Answer[] = []
    for (const coordinatorKeys of groups) {
      const [key = ''] = coordinatorKeys
      const body = { key, keyType: keyTypes[type], coordinatorKeys }
      const response = await brokers.request(target, FindCoordinator, body, { timeoutMs })
      // Before version 4 the single result is at the top level of the response.
      if (response.coordinators.length === 0) answers.push({ ...response, key })
      else answers.push(...response.coordinators)
    }
    return answers
  }
}

function failure(key: string, errorCode: number, message: string | null): KafkaError {
  if (errorCode === 0) return notAvailable(key)
  const code = errorNameOf(errorCode)
  return new KafkaError(code, `cannot find the coordinator of ${key}: ${message || code}`)
}

function notAvailable(key: string): KafkaError {
  const code = 'COORDINATOR_NOT_AVAILABLE'
  return new KafkaError(code, `cannot find the coordinator of ${key}: ${code}`)
}
