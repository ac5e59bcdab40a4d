// One instance of the service: its relays, and a process that is restarted whenever it ends.

import { ConfigError } from '@klamm/base/env'
import { nodeClock, systemCode } from '@klamm/base/node'
import type { TestCluster } from '../test-cluster/test-cluster.ts'
import { dependencyProtocol } from './dependency-protocols.ts'
import { Holdings } from './holdings.ts'
import { kafkaProtocol } from './kafka-protocol.ts'
import { type ProcessGroup, startGroup } from './process-group.ts'
import { type Protocol, startRelay } from './relay.ts'
import type { Run } from './run.ts'
import type { Settings } from './settings.ts'
import type { Address } from './sockets.ts'
import type { Work } from './work.ts'

export interface Surroundings {
  readonly settings: Settings
  readonly cluster: TestCluster
  readonly work: Work
  /** The current one. */
  readonly run: Run
}

/** Lets the brokers notice the closed connections, and slows a crash loop. */
const restartDelayMs = 50
/** A request that is on its way would renew the locks of a frozen process. */
const lastRequestsMs = 300
const maxReadyLength = 4_096

/** Adds the variables by which a process finds the cluster. */
export function withCluster(
  env: NodeJS.ProcessEnv,
  cluster: TestCluster,
  servers = cluster.bootstrapServers,
): NodeJS.ProcessEnv {
  const [brokers, [registry]] = [servers.join(), cluster.schemaRegistryUrls]
  return {
    ...env,
    // Programs from before this variable may use it for something else.
    KAFKA_BROKER: env.KAFKA_BROKER ?? servers[0],
    KAFKA_BROKERS: brokers,
    KAFKA_BOOTSTRAP_SERVERS: brokers,
    KLAMM_BROKERS: brokers,
    KLAMM_TEST_BROKERS: brokers,
    ...(registry && { SCHEMA_REGISTRY_URL: registry, KLAMM_SCHEMA_REGISTRY: registry }),
  }
}

export class Instance implements AsyncDisposable {
  readonly name: string
  /** `Kafka` and the dependencies, once it has connected to them. */
  readonly targets = new Set<string>()
  readonly relayPorts: number[] = []
  /** Those of the current process. */
  holdings = new Holdings()
  hasPrintedReady = false
  readonly #number: number
  readonly #around: Surroundings
  readonly #relays = new DisposableStack()
  #process: ProcessGroup | undefined
  #supervising: Promise<void> | undefined
  #isKilled = false

  constructor(number: number, around: Surroundings) {
    this.name = around.settings.instances === 1 ? 'the service' : `instance ${number}`
    this.#number = number
    this.#around = around
  }

  get pid(): number | undefined {
    return this.#process?.pid
  }

  async start(): Promise<void> {
    const { settings, cluster, work } = this.#around
    const env: NodeJS.ProcessEnv = { PYTHONUNBUFFERED: '1', ...process.env, ...settings.env }
    for (const { variable, through, ...to } of settings.dependencies)
      Object.assign(env, through(await this.#relay(variable, 0, to, dependencyProtocol)))
    const ports = new Map<number, number>()
    const onWork = (what: string): void => this.#around.run.gotWork(this, what)
    const onEvent = (what: string): void => this.#around.run.note(`${this.name} ${what}`)
    for (const [i, server] of cluster.bootstrapServers.entries()) {
      const port = Number(server.split(':').at(-1))
      const protocol = (): Protocol =>
        kafkaProtocol({ cluster, work, port, ports, onWork, onEvent, holdings: this.holdings })
      ports.set(port, await this.#relay('Kafka', i, { host: '127.0.0.1', port }, protocol))
    }
    const servers = [...ports.values()].map(port => `127.0.0.1:${port}`)
    env.KLAMM_INSTANCE = `${this.#number}`
    this.#supervising = this.#supervise(withCluster(env, cluster, servers)).catch(error =>
      this.#around.run.exited(this, `${error}`),
    )
  }

  async kill(): Promise<void> {
    this.#isKilled = true
    this.#process?.signal('SIGKILL')
    await this.#process?.ended
  }

  async terminate(graceMs: number): Promise<boolean> {
    this.#isKilled = true
    return (await this.#process?.terminate(graceMs)) ?? true
  }

  async freeze(meanwhile: () => Promise<void>): Promise<void> {
    this.#process?.signal('SIGSTOP')
    try {
      await nodeClock.sleep(lastRequestsMs)
      await this.holdings.expire(this.#around.cluster)
      await meanwhile()
    } finally {
      this.#process?.signal('SIGCONT')
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#relays.dispose()
    await this.kill()
    await this.#supervising
  }

  /** `index` counts the brokers. */
  async #relay(target: string, index: number, to: Address, read: () => Protocol): Promise<number> {
    const ownPort = this.#around.settings.relayPorts.get(target)?.[index]
    const relay = await startRelay({
      ...to,
      ownPort,
      onConnection: () => {
        this.targets.add(target)
        this.holdings.stages.add('connected')
        return read()
      },
      onRequest: (request, bytes) => this.#around.run.onRequest(this, target, request, bytes),
    }).catch(error => {
      if (ownPort === undefined) throw error
      const what = `the relay for ${target} cannot listen on port ${ownPort}: ${systemCode(error)}`
      throw new ConfigError(`${what}. A port in relayPorts must be free; move the server there`)
    })
    this.relayPorts.push(relay.port)
    return this.#relays.use(relay).port
  }

  async #supervise(env: NodeJS.ProcessEnv): Promise<void> {
    const { settings, cluster, work } = this.#around
    const { command, cwd, ready = '' } = settings
    while (!this.#relays.disposed) {
      let recent = ''
      this.#isKilled = false
      this.#process = startGroup(command, { env, cwd }, text => {
        this.#around.run.print(text)
        recent = recent.slice(-maxReadyLength) + text
        this.hasPrintedReady ||=
          typeof ready === 'string' ? recent.includes(ready) : recent.search(ready) >= 0
      })
      const how = await this.#process.ended
      const { holdings } = this
      this.holdings = new Holdings()
      this.hasPrintedReady = false
      if (this.#relays.disposed) return
      if (!this.#isKilled) this.#around.run.exited(this, how)
      await nodeClock.sleep(restartDelayMs)
      // The next process may choose another group id.
      if (settings.instances === 1) work.groupIds.clear()
      await holdings.expire(cluster)
    }
  }
}
