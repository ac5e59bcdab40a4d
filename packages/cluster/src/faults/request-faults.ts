// Applies the rules for clients' requests and connections on one broker
// (docs/internals/design/testing.md#fault-injection).

import type { ClientConnection, ClientRequest, Interceptor, ResponseChunks } from '@klamm/broker'
import { ApiVersions } from '@klamm/protocol'
import { ActiveRule, type RuleHost } from './active-rule.ts'
import type { NodeRule } from './fault.ts'
import {
  isExempt,
  isTooNew,
  logged,
  matches,
  matchesClient,
  missText,
  partitionFilterOf,
} from './matching.ts'
import type { LoggedRequest } from './rules.ts'
import { withLimits } from './version-limits.ts'

const closedReason = 'connection closed by fault injection'

/** A request that matches at least one rule. */
interface Match {
  readonly request: ClientRequest
  readonly seen: LoggedRequest
  readonly rules: readonly ActiveRule[]
}

export class RequestFaults implements Interceptor {
  readonly #host: RuleHost
  /** Oldest first. */
  #rules: readonly ActiveRule[] = []
  /** The connections that each rule has silenced, so that none is counted twice. */
  readonly #silenced = new WeakMap<ActiveRule, WeakMap<ClientConnection, Promise<void>>>()

  constructor(host: RuleHost) {
    this.#host = host
  }

  get isActive(): boolean {
    return this.#rules.length > 0
  }

  /** Replaces the rules. Those that stay keep their counts. */
  set(rules: readonly NodeRule[], connections: readonly ClientConnection[]): void {
    const ended = new Map(this.#rules.map(each => [each.rule.id, each]))
    this.#rules = rules.map(rule => ended.get(rule.id) ?? new ActiveRule(rule, this.#host))
    for (const active of this.#rules) {
      if (ended.delete(active.rule.id)) continue
      for (const connection of connections) {
        const { clientId, isOpen } = connection
        if (!isOpen || clientId === undefined || !cuts(active.rule, clientId)) continue
        if (active.rule.how === 'reset') {
          void active.hits()
          connection.reset(closedReason)
        } else void this.#silence(active, connection)
      }
    }
    for (const active of ended.values()) active.end()
  }

  answer(request: ClientRequest): Promise<ResponseChunks> {
    const clientId = request.header.clientId ?? ''
    const cut = this.#rules.find(({ rule }) => cuts(rule, clientId))
    if (cut !== undefined) return this.#answerAfterCut(cut, request)
    const rules = this.#rules.filter(active => {
      const { rule } = active
      if (isExempt(rule, clientId)) return false
      if (matches(rule, request)) return true
      active.missed(request.header.apiKey, () => missText(rule, request))
      return false
    })
    if (rules.length === 0) return request.run()
    const { brokerId, clock } = this.#host
    return answerMatch({ request, rules, seen: logged(request, brokerId, clock.wallMs()) })
  }

  async #answerAfterCut(cut: ActiveRule, request: ClientRequest): Promise<ResponseChunks> {
    const { connection } = request
    let response: Promise<ResponseChunks>
    {
      using _order = connection.suspend('indefinitely')
      if (cut.rule.how !== 'reset') await this.#silence(cut, connection)
      else if (await cut.hits()) connection.reset(closedReason)
      // The fault was healed, and this broker is about to learn that.
      else await cut.wait(connection.signal)
      if (!connection.isOpen) throw new Error(closedReason)
      response = this.answer(request)
    }
    return await response
  }

  #silence(active: ActiveRule, connection: ClientConnection): Promise<void> {
    const all = this.#silenced.getOrInsertComputed(active, () => new WeakMap())
    const ended = all.getOrInsertComputed(connection, () => silence(active, connection))
    return ended
  }
}

function cuts(rule: NodeRule, clientId: string): boolean {
  return rule.kind === 'cutClients' && matchesClient(rule, clientId) && !isExempt(rule, clientId)
}

/** Resolves when the rule or the connection ends. */
async function silence(active: ActiveRule, connection: ClientConnection): Promise<void> {
  using _silence = connection.suspend('silently')
  void active.hits()
  await active.wait(connection.signal)
}

async function answerMatch(match: Match): Promise<ResponseChunks> {
  const { connection } = match.request
  let chosen: ActiveRule | undefined
  let response: Promise<ResponseChunks>
  {
    // The connection's later requests must not start before this one has.
    using order = new DisposableStack()
    using asking = new DisposableStack()
    asking.use(connection.suspend('briefly'))
    chosen = await choose(match)
    const acts = chosen !== undefined && actsFirst(chosen.rule) && (await chosen.hits(match.seen))
    if (acts && chosen !== undefined) {
      order.use(connection.suspend('indefinitely'))
      asking.dispose()
      await stall(chosen, connection)
    }
    response = acts && chosen !== undefined ? start(chosen, match) : run(match)
  }
  if (chosen === undefined || actsFirst(chosen.rule)) return await response
  return await actOnResponse(chosen, match, response)
}

/** Logs the request, and returns the oldest rule that selects it. Later rules do not count it. */
async function choose({ request, rules, seen }: Match): Promise<ActiveRule | undefined> {
  for (const active of rules) {
    if (active.rule.kind === 'logRequests' && (await active.selects())) await active.hits(seen)
  }
  const limit = rules.find(({ rule }) => isTooNew(rule, request))
  if (limit !== undefined && request.header.apiKey !== ApiVersions.key) return limit
  for (const active of rules) {
    const { kind } = active.rule
    if ((kind === 'answer' || kind === 'hold') && (await active.selects())) return active
  }
  return undefined
}

/** Whether the rule acts before the request runs, rather than on its response. */
function actsFirst({ kind, at, error, loses }: NodeRule): boolean {
  if (kind === 'hold') return at !== 'response'
  return kind === 'limitVersions' || error !== undefined || loses === 'request'
}

/** Holds a request or loses it. Throws if it must not run. */
async function stall(active: ActiveRule, connection: ClientConnection): Promise<void> {
  const { kind, loses } = active.rule
  if (kind === 'answer' && loses !== 'request') return
  await act(active, connection)
  if (!connection.isOpen) throw new Error(closedReason)
}

async function start(active: ActiveRule, match: Match): Promise<ResponseChunks> {
  const { error } = active.rule
  if (error === undefined) return await run(match)
  const response = await match.request.refuse(error, partitionFilterOf(active.rule))
  await act(active, match.request.connection)
  return response
}

async function actOnResponse(
  active: ActiveRule,
  { request: { connection }, seen }: Match,
  running: Promise<ResponseChunks>,
): Promise<ResponseChunks> {
  const [{ status }] = await Promise.allSettled([running])
  if (status === 'rejected' || !connection.isOpen) active.giveBack()
  else if (await active.hits(seen)) await act(active, connection)
  return await running
}

/** Waits for as long as the rule says, and then closes the connection if the rule says so. */
async function act(active: ActiveRule, connection: ClientConnection): Promise<void> {
  const { kind, delayMs, loses } = active.rule
  if (kind === 'hold' || delayMs !== undefined) await active.wait(connection.signal, delayMs)
  // A broker closes the connection of a request whose version it does not know.
  if (loses === undefined && kind !== 'limitVersions') return
  connection.close(closedReason)
  throw new Error(closedReason)
}

async function run({ request, rules, seen }: Match): Promise<ResponseChunks> {
  const response = await request.run()
  if (request.header.apiKey !== ApiVersions.key || response === undefined) return response
  const limits: NodeRule[] = []
  for (const active of rules) {
    if (active.rule.kind === 'limitVersions' && (await active.hits(seen))) limits.push(active.rule)
  }
  return limits.length === 0 ? response : withLimits(response, request.header, limits)
}
