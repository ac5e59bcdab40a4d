// One process of a single instance with `restoreIfEmpty`, on a simulated machine. It does with the
// simulated disk what `LeasedHost` does with a data directory.

import { uuidFrom } from '@klamm/base'
import {
  type Clock,
  ConfigError,
  type Env,
  type Logger,
  type Network,
  type ObjectStore,
  ObjectStoreError,
  type StorageEngine,
} from '@klamm/base/env'
import { type Broker, type BrokerOptions, openBroker } from '@klamm/broker'
import { SingleInstance } from '@klamm/broker/lease'
import { RestoreError } from '@klamm/broker/restore'
import type { SimNode, SimObjectStore } from '@klamm/sim'
import type { TakeOverOptions } from '../../../../packages/broker/src/lease/successor.ts'
import { holdsData } from '../../../../packages/broker/src/restore/broker-disk.ts'
import { eraseStorage, readMetaStore } from '../../../../packages/broker/src/storage/meta-store.ts'

export interface Site {
  readonly bucket: SimObjectStore
  readonly leaseMs: number
  /** The store as the machine sees it. Default: the bucket. */
  readonly storeOf?: ((clock: Clock, machine: string) => ObjectStore) | undefined
  readonly backup: BrokerOptions['backup']
  readonly onBug: (error: unknown) => void
}

export const port = 9092

const config = new Map([
  ['log.cleaner.backoff.ms', '300'],
  ['log.cleaner.min.cleanable.ratio', '0'],
  ['log.cleaner.delete.retention.ms', '0'],
  ['default.replication.factor', '1'],
  ['min.insync.replicas', '1'],
  ['offsets.topic.num.partitions', '1'],
])

export class Instance {
  readonly node: SimNode
  readonly single: SingleInstance
  readonly takeOver: TakeOverOptions
  /** `failed`: its start has failed. `closed`: gracefully. */
  state: 'starting' | 'running' | 'closing' | 'closed' | 'failed' | 'killed' = 'starting'
  /** Whether it has logged or returned that the backup lacks writes which it acknowledged. */
  hasReportedLoss = false
  /** How often it has replaced its data and served again. */
  comebacks = 0
  /** Whether it has found nothing to restore. */
  hasStartedEmpty = false
  broker: Broker | undefined
  readonly #site: Site
  readonly #env: Env
  readonly #stopped = new AbortController()
  readonly #running: Promise<void>

  /** The machine must be down. A copied disk has the `diskId` of its original. */
  constructor(site: Site, node: SimNode, takeOver: TakeOverOptions = {}, diskId = node.name) {
    const env = node.start()
    const objects = site.storeOf?.(env.clock, node.name) ?? site.bucket.view(env.clock, node.name)
    this.node = node
    this.takeOver = takeOver
    this.#site = site
    this.#env = {
      ...env,
      objects,
      storage: keptOpen(env.storage),
      peers: ownPeers(env.peers, node),
    }
    const error: Logger['error'] = (message, fields) => {
      this.hasReportedLoss ||= message.includes('without the writes')
      env.log.error(message, fields)
    }
    this.single = new SingleInstance({
      clock: env.clock,
      random: env.random.fork('instance'),
      log: replacing(env.log, { error }),
      store: objects,
      diskId,
      place: { id: node.name, name: node.name },
      leaseMs: site.leaseMs,
      ...takeOver,
      onFailure: site.onBug,
    })
    this.#running = this.#run().catch((failure: unknown) => {
      if (this.#stopped.signal.aborted || this.state === 'killed') return
      const isRefused =
        failure instanceof RestoreError
          ? failure.code === 'layout'
          : failure instanceof ConfigError && takeOver.oneOff !== undefined
      if (!(failure instanceof ObjectStoreError || isRefused)) site.onBug(failure)
      this.#end('failed')
    })
  }

  get isAlive(): boolean {
    return this.state === 'starting' || this.state === 'running' || this.state === 'closing'
  }

  get isServing(): boolean {
    return this.state === 'running' && this.single.refusal === undefined
  }

  kill(): void {
    if (this.isAlive) this.#end('killed')
  }

  /** Like SIGTERM, which ends a process at once until its start has resolved. */
  terminate(limitMs: number): void {
    if (this.state === 'starting') this.kill()
    else this.exit(limitMs)
  }

  /** Like an uncaught error of the application, which stops the broker also during its start. */
  exit(limitMs: number): void {
    if (this.state !== 'running' && this.state !== 'starting') return
    this.state = 'closing'
    this.#env.clock.setTimer(0, () => void this.#close(limitMs).catch(this.#site.onBug))
  }

  async #close(limitMs: number): Promise<void> {
    this.#stopped.abort(new Error('the instance stops'))
    const problem = await this.single.close(limitMs)
    this.hasReportedLoss ||= problem !== undefined
    await Promise.all([this.single[Symbol.asyncDispose](), this.#running])
    await this.broker?.stop(0)
    this.#end('closed')
  }

  #end(state: 'closed' | 'failed' | 'killed'): void {
    this.state = state
    this.node.crash('process')
  }

  async #run(): Promise<void> {
    const { storage, clock } = this.#env
    const { signal } = this.#stopped
    const stopped = new Promise<void>(resolve => signal.addEventListener('abort', () => resolve()))
    let claimedId = (await holdsData(storage)) ? undefined : await this.#restore()
    for (; ; this.comebacks++) {
      const broker = await this.#open(claimedId)
      this.broker = broker
      if (this.state === 'starting') this.state = 'running'
      await Promise.race([broker.ready(), stopped])
      if (signal.aborted || (await this.single.serve(broker.asLeased())) === undefined) return
      this.broker = undefined
      await broker.stop(0)
      await eraseStorage(storage)
      for (let isRestored = false; !isRestored;) {
        try {
          claimedId = await this.#restore()
          isRestored = true
        } catch (error) {
          if (!(error instanceof ObjectStoreError)) throw error
          await clock.sleep(500, signal)
        }
      }
    }
  }

  /** Resolves with the id that a new cluster must have, if any. */
  async #restore(): Promise<string | undefined> {
    const { storage, random } = this.#env
    const directoryId = uuidFrom(random)
    const broker = { brokerId: 1, zone: 'zone', directoryId, isVoter: true, storage }
    const { point, claimedId } = await this.single.restore(broker, this.#stopped.signal)
    this.hasStartedEmpty ||= point === undefined
    if (point === undefined) await eraseStorage(storage)
    return claimedId
  }

  async #open(claimedId: string | undefined): Promise<Broker> {
    const { storage, random } = this.#env
    const { clusterId, directoryId } = (await holdsData(storage))
      ? await readMetaStore(storage)
      : { clusterId: claimedId ?? uuidFrom(random), directoryId: uuidFrom(random) }
    const host = this.node.name
    const listen = { kind: 'tcp', host, port } as const
    // Each broker of the process draws its own incarnation id.
    const env = { ...this.#env, random: random.fork(`broker ${this.comebacks}`) }
    return await openBroker(env, {
      brokerId: 1,
      clusterId,
      zone: 'zone',
      directoryId,
      mayFormat: true,
      voters: [{ nodeId: 1, directoryId }],
      listeners: [{ name: 'PLAINTEXT', protocol: 'PLAINTEXT', listen, advertised: { host } }],
      config,
      backup: this.#site.backup,
      lease: this.single,
      place: { id: host, name: host },
      onFailure: this.#site.onBug,
    })
  }
}

/** A simulated process has one storage engine, but runs several brokers in turn. */
function keptOpen(storage: StorageEngine): StorageEngine {
  return replacing(storage, { close: async () => {} })
}

/** Every instance is broker 1 of its own cluster, but the simulated peer network is one for all. */
function ownPeers(peers: Network, { name }: SimNode): Network {
  const address = { kind: 'peer', brokerId: Number(name.split('-').at(-1)) } as const
  return {
    listen: (_address, ...rest) => peers.listen(address, ...rest),
    connect: (_address, ...rest) => peers.connect(address, ...rest),
  }
}

function replacing<T extends object>(target: T, members: Partial<T>): T {
  return new Proxy(target, {
    get(_target, name) {
      const value = Reflect.get(members, name) ?? Reflect.get(target, name)
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
}
