// How `Cluster` manages the lifecycle of its nodes, independently of the launcher.

import { LocalNetwork } from '@klamm/base/env'
import { execute } from '@klamm/base/fixture'
import { nodeClock } from '@klamm/base/node'
import type { NodeOptions } from '@klamm/node/run/node-options'
import { expect, test } from 'vitest'
import { Cluster, type ClusterMembers } from './cluster.ts'
import type { NodeFaultList } from './faults/fault.ts'
import type { Launcher, NodeEvents } from './launch/launcher.ts'

/** A launcher whose nodes are stubs that record the calls they receive in `log`. */
class Script implements Launcher {
  readonly clients = new LocalNetwork(nodeClock)
  readonly log: string[] = []
  readonly events = new Map<number, NodeEvents>()
  /** If set, each node fails with this error before it has finished starting. */
  earlyFailure: Error | undefined
  /** A killed node exits when this promise resolves. */
  killed: Promise<void> = Promise.resolve()

  /** A port that is treated as already in use. */
  takenPort = -1

  async launch({ brokerId, listeners }: NodeOptions, events: NodeEvents) {
    const [{ port } = { port: 0 }] = listeners
    this.log.push(`launch ${brokerId} on ${port}`)
    if (port === this.takenPort) throw new Error(`port ${port} is in use`)
    this.events.set(brokerId, events)
    if (this.earlyFailure !== undefined) events.onFailure(brokerId, this.earlyFailure)
    return {
      brokerId,
      ports: [port === 0 ? 40_000 + brokerId : port],
      ready: async () => {},
      stop: async (how: string) => void this.log.push(`stop ${brokerId} ${how}`),
      kill: async () => {
        this.log.push(`kill ${brokerId}`)
        await this.killed
        this.log.push(`${brokerId} is gone`)
      },
      report: () => Promise.reject(new Error('it has nothing to tell')),
      setFaults: async ({ rules }: NodeFaultList) => {
        this.log.push(`${brokerId} has ${rules.length} faults`)
      },
      pause: () => void this.log.push(`pause ${brokerId}`),
      resume: () => void this.log.push(`resume ${brokerId}`),
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {}
}

function nodeOptions(brokerId: number): NodeOptions {
  return {
    brokerId,
    clusterId: 'test',
    memory: { mode: 'inline', brokerCount: 1 },
    zone: 'zone-a',
    directoryId: `directory-${brokerId}`,
    voters: [],
    contacts: [],
    listeners: [
      {
        name: 'PLAINTEXT',
        protocol: 'PLAINTEXT',
        host: '127.0.0.1',
        port: 0,
        advertised: undefined,
      },
    ],
    dataDirectory: undefined,
    durability: 'memory',
    config: [],
    logLevel: 'silent',
  }
}

function membersOf(...brokerIds: number[]): ClusterMembers {
  return {
    clusterId: 'test',
    nextBrokerId: brokerIds.length + 1,
    options: () => brokerIds.map(nodeOptions),
    add: async () => nodeOptions(brokerIds.length + 1),
    reconfigure() {},
    remove: async () => {},
  }
}

async function started(...brokerIds: number[]) {
  const launcher = new Script()
  const cluster = new Cluster(launcher, membersOf(...brokerIds))
  await cluster.start()
  launcher.log.length = 0
  return { launcher, cluster }
}

test('a restarted broker keeps its ephemeral port and its position in bootstrapServers', async () => {
  const { launcher, cluster } = await started(1, 2)
  const addresses = ['127.0.0.1:40001', '127.0.0.1:40002']
  expect(cluster.bootstrapServers).toEqual(addresses)
  await cluster.kill(1)
  expect(cluster.bootstrapServers).toEqual(addresses.slice(1))
  await cluster.restart(1)
  expect(launcher.log).toEqual(['kill 1', '1 is gone', 'launch 1 on 40001'])
  expect(cluster.bootstrapServers).toEqual(addresses)
})

test('a broker that cannot restart with its new config runs with the previous one', async () => {
  const launcher = new Script()
  let port = 9_000
  const options = () =>
    [nodeOptions(1)].map(node => ({
      ...node,
      listeners: node.listeners.map(plan => ({ ...plan, port })),
    }))
  const cluster = new Cluster(launcher, { ...membersOf(1), options })
  await cluster.start()
  port = 9_001
  cluster.reconfigure({})
  expect(cluster.bootstrapServers).toEqual(['127.0.0.1:9000'])
  launcher.takenPort = port
  await expect(cluster.restart(1)).rejects.toThrow('port 9001 is in use')
  expect(cluster.bootstrapServers).toEqual(['127.0.0.1:9000'])
  launcher.takenPort = -1
  cluster.reconfigure({})
  await cluster.restart(1)
  expect(cluster.bootstrapServers).toEqual(['127.0.0.1:9001'])
})

test('only a running broker can be paused', async () => {
  const { launcher, cluster } = await started(1, 2)
  cluster.pause(1)
  cluster.resume(1)
  expect(launcher.log).toEqual(['pause 1', 'resume 1'])
  await cluster.stop(2)
  expect(() => cluster.pause(2)).toThrow('broker 2 is not running')
  expect(() => cluster.pause(3)).toThrow('broker 3 is not running')
})

test('stopping one broker transfers its leadership, but closing the cluster does not', async () => {
  const { launcher, cluster } = await started(1, 2, 3)
  await cluster.stop(2)
  await cluster.close()
  expect(launcher.log).toEqual(['stop 2 alone', 'stop 1 all', 'stop 3 all'])
})

test('restart() waits until the failed broker has exited', async () => {
  const { launcher, cluster } = await started(1, 2)
  const { promise, resolve } = Promise.withResolvers<void>()
  launcher.killed = promise
  const failure = new Error('the disk failed')
  launcher.events.get(1)?.onFailure(1, failure)
  expect(cluster.failures).toEqual([failure])
  expect(cluster.brokers.map(({ brokerId }) => brokerId)).toEqual([2])
  const restarted = cluster.restart(1)
  resolve()
  await restarted
  expect(launcher.log).toEqual(['kill 1', '1 is gone', 'launch 1 on 40001'])
})

test('close() waits until a failed broker has exited', async () => {
  const { launcher, cluster } = await started(1)
  launcher.events.get(1)?.onFailure(1, new Error('the disk failed'))
  await cluster.close()
  expect(launcher.log).toEqual(['kill 1', '1 is gone'])
})

test('a broker that fails during startup is killed, and start() rejects', async () => {
  const launcher = new Script()
  const cluster = new Cluster(launcher, membersOf(1))
  launcher.earlyFailure = new Error('a bug')
  await expect(cluster.start()).rejects.toThrow('a bug')
  expect(launcher.log).toEqual(['launch 1 on 0', 'kill 1', '1 is gone'])
  expect(cluster.brokers).toEqual([])
})

test('importing the package does not load the client, which would double the load time', async () => {
  const program = `
    import { registerHooks } from 'node:module'
    const urls = []
    registerHooks({ load: (url, context, next) => (urls.push(url), next(url, context)) })
    await import(${JSON.stringify(new URL('./index.ts', import.meta.url).href)})
    const loaded = name => urls.some(url => url.includes(name))
    console.log(loaded('/cluster/src/cluster.ts'), loaded('/client/src/'))`
  const args = ['--input-type=module', '--eval', program]
  const { stdout } = await execute(process.execPath, args)
  expect(stdout).toBe('true false\n')
})

test('addBroker() removes the new broker again if it fails to start', async () => {
  const launcher = new Script()
  const removed: number[] = []
  const remove = async (brokerId: number) => void removed.push(brokerId)
  const cluster = new Cluster(launcher, { ...membersOf(1), remove })
  await cluster.start()
  launcher.earlyFailure = new Error('the port is in use')
  await expect(cluster.addBroker()).rejects.toThrow('the port is in use')
  expect([cluster.brokerIds, removed]).toEqual([[1], [2]])
})

test('every broker learns that the cluster closes before the first one stops', async () => {
  const launcher = new Script()
  const launch = launcher.launch.bind(launcher)
  launcher.launch = async (options, events) => ({
    ...(await launch(options, events)),
    async announceStop() {
      await Promise.resolve()
      launcher.log.push(`announce ${options.brokerId}`)
    },
  })
  const cluster = new Cluster(launcher, membersOf(1, 2))
  await cluster.start()
  await cluster.close()
  expect(launcher.log.slice(-4)).toEqual(['announce 1', 'announce 2', 'stop 1 all', 'stop 2 all'])
})
