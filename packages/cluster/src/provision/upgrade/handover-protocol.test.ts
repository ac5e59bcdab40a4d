// A supervisor of another version follows while brokers run: who starts and stops them, and what
// becomes of them when one of the two is gone.

import { LocalNetwork } from '@klamm/base/env'
import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import type { NodeEvents } from '../../launch/launcher.ts'
import type { NodeOptions } from '../../node/node-options.ts'
import { BrokerProcesses, type ProcessStarter } from './broker-processes.ts'
import type { Channel, FromNew, FromOld } from './handover-protocol.ts'
import { UpgradeLauncher } from './upgrade-launcher.ts'

/** Starts what only writes down what is done to it. */
class Script implements ProcessStarter {
  readonly socketDirectory = '/sockets'
  readonly disown = async (): Promise<void> => {}
  readonly clients = new LocalNetwork(new TestClock())
  readonly events = new Map<number, NodeEvents>()
  readonly #name: string
  readonly #log: string[]
  /** What becomes of brokers that are started from now on. */
  fate: 'serves' | 'does not start' | 'does not serve' = 'serves'

  constructor(name: string, log: string[]) {
    this.#name = name
    this.#log = log
  }

  async launch({ brokerId }: NodeOptions, events: NodeEvents) {
    const { fate } = this
    const says = (what: string): void => void this.#log.push(`${this.#name}: ${what} ${brokerId}`)
    says('start')
    if (fate === 'does not start') throw new Error(fate)
    this.events.set(brokerId, events)
    return {
      brokerId,
      ports: [9000 + brokerId],
      ready: async () => {
        if (fate !== 'serves') throw new Error(fate)
      },
      stop: async () => says('stop'),
      kill: async () => says('kill'),
      report: () => Promise.reject(new Error('it has nothing to tell')),
      setFaults: async () => says('faults of'),
      pause: () => says('pause'),
      resume: () => says('resume'),
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#log.push(`${this.#name}: closed`)
  }
}

/** Two ends that hear each other after a while, as processes do. */
function lines(): readonly [Channel<FromOld, FromNew>, Channel<FromNew, FromOld>] {
  const ends: { heard: (message: never) => void; ended: () => void }[] = []
  const end = (own: number) => ({
    send: (message: object) => {
      const copy = structuredClone(message)
      void Promise.resolve().then(() => ends[1 - own]?.heard(copy as never))
    },
    listen: (heard: (message: never) => void, ended: () => void) => {
      ends[own] = { heard, ended }
    },
    end: () => {
      void Promise.resolve().then(() => {
        for (const { ended } of ends) ended()
      })
    },
  })
  return [end(0), end(1)]
}

/** Broker 1 and 2 run, and the new version has them in its hands. */
async function succession() {
  const log: string[] = []
  const failures: string[] = []
  const [old, young] = [new Script('old', log), new Script('new', log)]
  const keeper = new BrokerProcesses(old)
  const before = await Promise.all([1, 2].map(id => keeper.launch(options(id), { onFailure })))
  const [toNew, toOld] = lines()
  keeper.transferTo(toNew)
  // The cluster of the old one is closed.
  for (const node of before) await node.stop('all')
  await keeper[Symbol.asyncDispose]()
  const served = keeper.serve()
  const brokers = before.map(({ brokerId, ports }) => ({ brokerId, ports }))
  const heir = new UpgradeLauncher(young, toOld, brokers, new TestClock())
  function onFailure(brokerId: number, error: Error): void {
    failures.push(`${brokerId}: ${error.message}`)
  }
  const launch = (id: number) => heir.launch(options(id), { onFailure })
  const nodes = await Promise.all([launch(1), launch(2)])
  return { log, failures, old, young, heir, launch, nodes, served, toOld }
}

function options(brokerId: number): NodeOptions {
  return { brokerId } as NodeOptions
}

test('brokers run on, and each is started by the new version once it was stopped', async () => {
  const { log, heir, launch, nodes, served } = await succession()
  expect(nodes.map(({ ports }) => ports)).toEqual([[9001], [9002]])
  expect(log.splice(0)).toEqual(['old: start 1', 'old: start 2'])
  for (const node of nodes) {
    await node.stop('alone')
    heir.release()
    await launch(node.brokerId)
  }
  await served
  expect(log).toEqual(['old: stop 1', 'new: start 1', 'old: stop 2', 'new: start 2'])
})

test.each([
  ['does not start', []],
  ['does not serve', ['new: kill 1']],
] as const)('one that %s as the new version runs on as the old one', async (fate, more) => {
  const { log, young, launch, nodes } = await succession()
  log.splice(0)
  young.fate = fate
  await nodes[0]?.stop('alone')
  await expect(launch(1)).rejects.toThrow(fate)
  const again = await launch(1)
  await again.ready()
  expect(log).toEqual(['old: stop 1', 'new: start 1', ...more, 'old: start 1'])
  // The next time the new version has its chance again.
  young.fate = 'serves'
  await again.stop('alone')
  await launch(1)
  expect(log.slice(-2)).toEqual(['old: stop 1', 'new: start 1'])
})

test('whoever breaks with the old version is told to the new one', async () => {
  const { failures, old, launch, log } = await succession()
  old.events.get(2)?.onFailure(2, new Error('disk'))
  await Promise.resolve()
  expect(failures).toEqual(['2: disk'])
  await launch(2)
  expect(log.at(-1)).toBe('new: start 2')
})

test('without the new version the brokers end in order, without the old one they are lost', async () => {
  const { log, failures, served, toOld } = await succession()
  toOld.end()
  await served
  expect(log.slice(-2)).toEqual(['old: stop 1', 'old: stop 2'])
  expect(failures).toEqual(
    [1, 2].map(id => `${id}: the supervisor of the previous version has exited`),
  )
})
