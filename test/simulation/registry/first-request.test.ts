// How long requests wait for a broker that has just started.

import { Buffer } from 'node:buffer'
import { seeds } from '@klamm/base/testing'
import { anonymous, type RegistryFront, schemaRegistry } from '@klamm/broker/schema-registry'
import { SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { schemaTaskRunner } from '../../../packages/broker/src/schema-registry/schema-tasks.ts'
import { formatOf } from '../../../packages/schemas/src/index.ts'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'

const avro = await formatOf('AVRO')
const runTask = schemaTaskRunner(() => avro)

/** `thread.isUpMs` is the time from which the thread that parses schemas answers. */
async function started(seed: number, brokerIds: readonly number[]) {
  const world = new SimWorld({ seed })
  const { clock } = world.node('test').start()
  const thread = { isUpMs: 0 }
  const fronts: RegistryFront[] = []
  const option = schemaRegistry({
    tasks: {
      async run(task) {
        await clock.sleep(Math.max(0, thread.isUpMs - clock.monotonicMs()))
        return await runTask(task)
      },
    },
    async serve(front) {
      fronts.push(front)
      return { port: 8081, async [Symbol.asyncDispose]() {} }
    },
  })
  const config = new Map()
  const cluster = new SimCluster({ world, brokerIds: [1, 2, 3], config, schemaRegistry: option })
  for (const id of brokerIds) cluster.start(id)
  await world.scheduler.runUntilTrue(() => fronts.length > 0, 10_000)
  const front = fronts[0] as RegistryFront
  const settled = async <T>(work: Promise<T>): Promise<T> => {
    let isDone = false
    void Promise.allSettled([work]).then(() => (isDone = true))
    await world.scheduler.runUntilTrue(() => isDone, 60_000)
    return await work
  }
  const register = async (): Promise<number> => {
    const body = Buffer.from('{"schema":"\\"int\\""}')
    const sender = { principal: anonymous, remoteAddress: 'test' }
    const request = { method: 'POST', url: '/subjects/a/versions', body, ...sender }
    return (await settled(front.request(request))).status
  }
  return { front, clock, thread, settled, register }
}

test.each(seeds(2, 0))('seed %i: a request to a broker that is starting succeeds', async seed => {
  const { front, settled, register } = await started(seed, [1, 2, 3])
  expect(front.isOpen).toBe(false)
  await settled(front.whenOpen())
  expect(await register()).toBe(200)
})

test('the first request waits longer for a slow thread than later ones do', async () => {
  const { front, clock, thread, settled, register } = await started(1, [1, 2, 3])
  await settled(front.whenOpen())
  thread.isUpMs = clock.monotonicMs() + 25_000
  expect(await register()).toBe(200)
  thread.isUpMs = clock.monotonicMs() + 25_000
  expect(await register()).toBe(500)
})

test('the wait for a broker that cannot start ends', async () => {
  const { front, settled } = await started(1, [1])
  await expect(settled(front.whenOpen())).rejects.toThrow('This broker is starting')
})
