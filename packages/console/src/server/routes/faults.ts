// Fault injection on a development cluster.

import { type Logger, waitAtMost } from '@klamm/base/env'
import type { Cluster, Fault } from '@klamm/cluster'
import { ApiError } from '@klamm/cluster/http/json-api'
import { Hono } from 'hono'
import { z } from 'zod'
import type {
  FaultAction,
  FaultRequest,
  Faults,
  FaultyBroker,
  Injected,
  LeaderChanges,
} from '../../api/faults.ts'
import type { ChartEvent } from '../../api/overview.ts'
import type { ConsoleEnv, UserContext } from '../context.ts'
import { bodyOf } from '../input.ts'
import { optionalTimeoutMs } from '../limits.ts'
import type { Settings } from '../options.ts'
import { surveyOf } from '../overview/survey.ts'
import { permissionsOf } from '../permissions.ts'

const maxEvents = 100

const request: z.ZodType<FaultRequest> = z.strictObject({
  action: z.enum(['kill', 'restart', 'pause', 'resume', 'isolate', 'heal']),
  brokerId: z.int(),
})

/**
 * A logged-in user needs Alter permission on the cluster to inject faults. A user with that
 * permission is already fully trusted, because it lets them change any ACL.
 */
export async function mayInjectFaults(settings: Settings, user: UserContext): Promise<boolean> {
  if (settings.faults !== true || settings.readOnly === true) return false
  return settings.login === undefined || (await permissionsOf(user)).canAlter
}

/** Appends each injected fault to `events`. */
export function faultRoutes(settings: Settings, events: ChartEvent[], log: Logger) {
  const injector = settings.cluster && new Injector(settings.cluster)
  const injectorFor = async (user: UserContext): Promise<Injector> => {
    if (injector !== undefined && (await mayInjectFaults(settings, user))) return injector
    const message = 'fault injection needs a development cluster and Alter permission on it'
    throw new ApiError('FORBIDDEN', message)
  }
  return new Hono<ConsoleEnv>()
    .get('/faults', async c => {
      const { brokers } = await injectorFor(c.var.context)
      return c.json({ brokers, events } satisfies Faults)
    })
    .get('/faults/leaders', async c => {
      await injectorFor(c.var.context)
      return c.json(await leaderChanges(c.var.context))
    })
    .post('/faults', async c => {
      const { clock } = c.var.context
      const allowed = await injectorFor(c.var.context)
      const { action, brokerId } = await bodyOf(c, request)
      if (['kill', 'pause', 'isolate'].includes(action)) {
        // Note the leaders first: they can change before the page's next request.
        await waitAtMost(leaderChanges(c.var.context, 0), clock, optionalTimeoutMs)
      }
      allowed.check(action, brokerId)
      const label = `${action} broker ${brokerId}`
      events.push({ time: clock.wallMs(), label })
      if (events.length > maxEvents) events.shift()
      const done = allowed.inject(action, brokerId)
      done.catch((error: unknown) => log.warn(`the console failed to ${label}`, { error }))
      // Limit the wait: a restart finishes only once the controller quorum is available, and for
      // that the user may have to restart other brokers first.
      const isDone = await waitAtMost(
        done.then(() => true),
        clock,
        optionalTimeoutMs,
        () => false,
      )
      return c.json({ brokers: allowed.brokers, events, isDone } satisfies Injected)
    })
}

const noLeaders = () => ({ leaders: new Map<string, number | 'none'>(), changes: [] as string[] })

async function leaderChanges(user: UserContext, maxAgeMs?: number): Promise<LeaderChanges> {
  const seen = user.state(noLeaders)
  const { topics, failure } = await surveyOf(user, maxAgeMs)
  const before = seen.leaders
  if (failure === undefined) seen.leaders = new Map()
  for (const { name, partitions } of topics.filter(each => !each.isInternal)) {
    for (const { partitionIndex, leaderId } of partitions) {
      const key = `${name}-${partitionIndex}`
      const [from, to] = [before.get(key), leaderId < 0 ? 'none' : leaderId] as const
      if (from !== undefined && from !== to) seen.changes.push(`${key}: ${from} → ${to}`)
      seen.leaders.set(key, to)
    }
  }
  seen.changes = seen.changes.slice(-maxEvents)
  return { changes: seen.changes.toReversed() }
}

class Injector {
  readonly #cluster: Cluster
  readonly #paused = new Set<number>()
  readonly #isolations = new Map<number, Promise<Fault>>()
  /** Brokers that are being killed or started, and cannot be started again yet. */
  readonly #busy = new Map<number, { readonly action: FaultAction }>()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  get brokers(): FaultyBroker[] {
    const running = new Set(this.#cluster.brokers.map(({ brokerId }) => brokerId))
    const canPause = !isInline(this.#cluster)
    return this.#cluster.brokerIds.map(brokerId => {
      if (!running.has(brokerId)) this.#paused.delete(brokerId)
      const up = this.#busy.get(brokerId)?.action === 'restart' ? 'starting' : 'running'
      const state = running.has(brokerId) ? (this.#paused.has(brokerId) ? 'paused' : up) : 'down'
      const isIsolated = this.#cluster.faults.of(brokerId).link.isCut
      const possible: Record<FaultAction, boolean> = {
        kill: state !== 'down',
        restart: state === 'down' && !this.#busy.has(brokerId),
        pause: state === 'running' && canPause,
        resume: state === 'paused',
        isolate: !isIsolated,
        heal: isIsolated && this.#isolations.has(brokerId),
      }
      const actions = (Object.keys(possible) as FaultAction[]).filter(action => possible[action])
      return { brokerId, state, isIsolated, actions }
    })
  }

  check(action: FaultAction, brokerId: number): void {
    const broker = this.brokers.find(each => each.brokerId === brokerId)
    if (broker === undefined) throw new ApiError('NOT_FOUND', `there is no broker ${brokerId}`)
    if (broker.actions.includes(action)) return
    const message =
      `cannot ${action} broker ${brokerId} in its current state; ` +
      `the available actions are ${broker.actions.join(', ')}`
    throw new ApiError('CONFLICT', message)
  }

  async inject(action: FaultAction, brokerId: number): Promise<void> {
    const cluster = this.#cluster
    if (action === 'kill' || action === 'restart') {
      const own = { action }
      this.#busy.set(brokerId, own)
      await cluster[action](brokerId).finally(() => {
        if (this.#busy.get(brokerId) === own) this.#busy.delete(brokerId)
      })
    } else if (action === 'pause') {
      cluster.pause(brokerId)
      this.#paused.add(brokerId)
    } else if (action === 'resume') {
      cluster.resume(brokerId)
      this.#paused.delete(brokerId)
    } else if (action === 'isolate') {
      const fault = cluster.faults.isolate(brokerId)
      this.#isolations.set(brokerId, fault)
      await fault
    } else {
      const fault = this.#isolations.get(brokerId)
      this.#isolations.delete(brokerId)
      await (await fault)?.heal()
    }
  }
}

/** Only a cluster in inline mode has a `clock`; in the other modes the getter throws. */
function isInline(cluster: Cluster): boolean {
  try {
    return cluster.clock !== undefined
  } catch {
    return false
  }
}
