// An instance without a disk. It runs no broker: its clients are guests of the cluster behind
// `join`.

import { backgroundClock } from '@klamm/base/clock'
import {
  addressText,
  ConfigError,
  type Logger,
  LogThrottle,
  type Timer,
  untilAborted,
} from '@klamm/base/env'
import { nodeClock, nodeModule } from '@klamm/base/node'
import type { ClusterNetwork } from '@klamm/node/join/cluster-network'
import type { ObserveServer } from '@klamm/node/metrics/http'
import { peerSockets } from '@klamm/node/peers/peer-network'
import { isPrivateRefusal } from '@klamm/node/peers/private-refusal'
import { isWrongSecret } from '@klamm/node/peers/wrong-secret'
import type { DisklessSettings } from '@klamm/node/settings/diskless-settings'
import { ClusterWatch, healthTimeoutMs } from './cluster-watch.ts'
import { onDemandEnv } from './keep-alive.ts'
import {
  type Member,
  type MemberOptions,
  type Route,
  type ServiceHealth,
  unknownHealth,
  unknownMetrics,
  withProblem,
} from './member.ts'
import { clientSockets, clusterNetwork } from './routes.ts'
import { serviceClient } from './service-client.ts'

/** How `ready` polls: the time for an attempt, the pause, and when it logs why it waits, in ms. */
const waitingMs = { attempt: 5_000, pause: 200, firstLog: 14_000, nextLog: 30_000 }

/** How often a process looks whether the one that served the metrics port has exited, in ms. */
const portRetryMs = 1_000

export class DisklessMember implements Member {
  readonly registry = 'it runs no broker; use the URL of an instance with a data directory'
  readonly name = 'the instance'
  readonly id = -1
  readonly lost = new Promise<Error>(() => {})
  readonly route: Route
  readonly #network: ClusterNetwork
  readonly #watch: ClusterWatch
  readonly #log: Logger
  readonly #application: MemberOptions['application']
  #server: Promise<ObserveServer | undefined> | undefined
  #portRetry: Timer | undefined
  #isClosing = false

  private constructor(
    { join }: DisklessSettings,
    network: ClusterNetwork,
    { log, isOnDemand, application }: MemberOptions,
  ) {
    this.#application = application
    this.route = { brokers: join.map(addressText), network }
    this.#network = network
    this.#log = log
    const options = {
      clientId: 'klamm-health',
      env: isOnDemand ? onDemandEnv : {},
      logger: 'silent',
    } as const
    this.#watch = new ClusterWatch(() => serviceClient(this.route, options).admin())
  }

  /** Does not wait for the cluster. Rejects with ConfigError. */
  static async start(settings: DisklessSettings, options: MemberOptions): Promise<DisklessMember> {
    const { log } = options
    const { join, clusterId, peers, ignored } = settings
    if (ignored.length > 0) {
      const message =
        'without dataDirectory this instance runs no broker, and ignores some settings'
      log.warn(message, { ignored })
    }
    const sockets = clientSockets(peers, options, await peerSockets(peers, { log }))
    const member = new DisklessMember(
      settings,
      clusterNetwork({ join, clusterId, sockets }),
      options,
    )
    await member.#serveMetrics(settings, options)
    return member
  }

  get clusterId(): string {
    return this.#network.clusterId ?? ''
  }

  async ready(signal: AbortSignal): Promise<void> {
    const logFromMs = nodeClock.monotonicMs() + waitingMs.firstLog
    const throttle = new LogThrottle(nodeClock, waitingMs.nextLog)
    for (;;) {
      const obstacle = await untilAborted(this.#watch.obstacle(waitingMs.attempt), signal)
      if (obstacle === undefined) return
      if (!this.#network.hasMet && isWrongSecret(obstacle)) {
        const message = `the cluster at ${this.route.brokers.join()} has a different peers.secret`
        throw new ConfigError(`${message}: give all instances the same one`, { cause: obstacle })
      }
      if (!this.#network.hasMet && isPrivateRefusal(obstacle))
        throw new ConfigError(obstacle.message, { cause: obstacle })
      if (nodeClock.monotonicMs() >= logFromMs)
        throttle.log(() =>
          this.#log.warn('the instance is not ready', { reason: obstacle.message }),
        )
      await nodeClock.sleep(waitingMs.pause, signal)
    }
  }

  async startProblem(): Promise<string | undefined> {
    if (this.#watch.hasBeenUsable || this.#isClosing) return undefined
    const obstacle = await this.#watch.obstacle(healthTimeoutMs)
    return !this.#network.hasMet && isWrongSecret(obstacle) ? undefined : obstacle?.message
  }

  async health(): Promise<ServiceHealth> {
    if (this.#isClosing) return unknownHealth('it is shutting down')
    return withProblem(await this.#watch.serviceHealth(), this.#application?.problem)
  }

  async metrics(): Promise<string> {
    const isReady = !this.#isClosing && (await this.#watch.obstacle(healthTimeoutMs)) === undefined
    return (
      '# HELP klamm_diskless_ready 1 if this instance without a disk can use its cluster.\n' +
      `# TYPE klamm_diskless_ready gauge\nklamm_diskless_ready ${Number(isReady)}\n` +
      (isReady ? await this.#applicationMetrics() : await unknownMetrics())
    )
  }

  async #applicationMetrics(): Promise<string> {
    if (this.#application?.problem === undefined) return ''
    const { reasonsText } = await import('@klamm/node/metrics/health-metrics')
    return reasonsText([{ code: 'application_not_started', severity: 'unready' }])
  }

  announceClosing(): void {
    this.#isClosing = true
  }

  /** It stores nothing, so it has nothing to hand over. */
  async stop(): Promise<undefined> {
    this.#portRetry?.cancel()
    await using _server = await this.#server
    await this.#watch[Symbol.asyncDispose]()
  }

  /** Under `node:cluster` and PM2 all processes have the same port, and the first serves it. */
  async #serveMetrics(settings: DisklessSettings, { isOnDemand }: MemberOptions): Promise<void> {
    const { metrics, metricsToken: token } = settings
    if (metrics === undefined) return
    const { ObserveServer } = await import('@klamm/node/metrics/http')
    const address = { ...metrics, token, isUnref: isOnDemand }
    const isShared =
      isOnDemand ||
      Reflect.get(nodeModule('cluster'), 'isWorker') === true ||
      process.env.pm_id !== undefined
    const open = async (): Promise<ObserveServer | undefined> => {
      if (!isShared) return await ObserveServer.open(address, this)
      const server = await ObserveServer.openIfFree(address, this)
      if (server === undefined && !this.#isClosing) {
        this.#portRetry = (isOnDemand ? backgroundClock : nodeClock).setTimer(portRetryMs, () => {
          this.#server = open().catch((error: unknown) => void this.#log.warn(`${error}`))
        })
      }
      return server
    }
    this.#server = open()
    await this.#server
  }
}
