// The options of `closeOnSignal`, and their checks.

import { ConfigError } from '@klamm/base/env'
import { unknownOptionText } from '@klamm/base/options'
import type { Variables } from '@klamm/node/settings/broker-environment'
import { checkPositive } from '../../faults/checks.ts'
import type { Plan, Step } from '../core/events.ts'

/** A server of `node:http`, `node:https` or `node:net`, or a function that closes one. */
export type ClosableServer =
  { readonly listening: boolean; close(callback: () => void): unknown } | (() => unknown)

/** Options of `ServiceBroker.closeOnSignal`. */
export interface CloseOnSignalOptions {
  /**
   * Stops listening at the signal. Its open requests get as long as running jobs, and can add jobs.
   * `'all'` stands for each `node:http` server that gets a request, such as that of Next.js.
   */
  readonly server?: ClosableServer | readonly ClosableServer[] | 'all' | undefined
  /** Closes what requests and jobs need, such as a database pool, once they have ended. */
  readonly resources?: (() => unknown) | undefined
  /**
   * How long `server` still accepts requests after the probes have begun to fail, in ms, for a load
   * balancer that notices late. It takes at most half of the requests' time. Default: 0.
   */
  readonly drainDelayMs?: number | undefined
  /**
   * Runs first. The shutdown waits for a promise that it returns, or for the open requests of a
   * server, for as long as for jobs. Workers go on meanwhile, for up to a third of `timeoutMs`.
   */
  readonly before?: (() => unknown) | undefined
  /** Runs last, when the broker has closed. */
  readonly after?: (() => unknown) | undefined
  /** As in `close`. Default: false. */
  readonly leave?: boolean | undefined
  /**
   * The time from the signal to the exit, in ms. Keep it below the time after which the process is
   * killed. Default: 25 s, which fits Kubernetes' 30 s; under PM2, its `kill_timeout`.
   */
  readonly timeoutMs?: number | undefined
}

const defaultTimeoutMs = 25_000

/** PM2's default `kill_timeout`, in ms. */
const pm2TimeoutMs = 1_600

export function planOf(
  options: CloseOnSignalOptions,
  env: Variables,
): Pick<Plan, 'timeoutMs' | 'drainDelayMs' | 'leave' | 'steps'> {
  const { timeoutMs = defaultTimeoutOf(env), drainDelayMs = 0, leave = false, server } = options
  const steps: Step[] = (['before', 'resources', 'after'] as const).filter(name => options[name])
  return { timeoutMs, drainDelayMs, leave, steps: server ? [...steps, 'requests'] : steps }
}

function defaultTimeoutOf({ pm_id, kill_timeout, PM2_KILL_TIMEOUT }: Variables): number {
  if (pm_id === undefined) return defaultTimeoutMs
  return [kill_timeout, PM2_KILL_TIMEOUT].map(Number).find(ms => ms > 0) ?? pm2TimeoutMs
}

const types: Readonly<Record<string, string | undefined>> = {
  before: 'function',
  after: 'function',
  leave: 'boolean',
  timeoutMs: 'number',
  server: undefined,
  resources: 'function',
  drainDelayMs: 'number',
}

/** Throws ConfigError. */
export function checkCloseOptions(options: CloseOnSignalOptions): void {
  const names = Object.keys(types).join(', ')
  if (typeof options !== 'object' || options === null)
    throw new ConfigError(`closeOnSignal takes an object with ${names}, got ${typeof options}`)
  for (const [name, value] of Object.entries(options)) {
    if (!Object.hasOwn(types, name))
      throw new ConfigError(unknownOptionText('closeOnSignal', name, Object.keys(types)))
    if (value !== undefined && name !== 'server' && typeof value !== types[name])
      throw new ConfigError(`${name} must be a ${types[name]}, got ${typeof value}`)
  }
  const { timeoutMs, drainDelayMs = 0, server = [] } = options
  if (timeoutMs !== undefined) checkPositive('timeoutMs', timeoutMs)
  if (drainDelayMs !== 0) checkPositive('drainDelayMs', drainDelayMs)
  if (server !== 'all') for (const each of [server].flat()) checkServer(each)
}

function checkServer(server: unknown): void {
  const { listen, listening, close, once } = Object(server)
  // An application of Express is a function too.
  if (typeof server === 'function' ? !listen : listening !== undefined && close && once) return
  throw new ConfigError(
    "server must be a server of Node.js, a function that closes one, a list of those, or 'all', " +
      `got ${listen ? 'an application' : typeof server}: pass the result of Express's ` +
      "app.listen(), Fastify's app.server, or NestJS's app.getHttpServer()",
  )
}
