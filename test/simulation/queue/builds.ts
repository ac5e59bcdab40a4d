// Deploys one build of a queue's worker after another, for the tests of changed handlers.

import type { Steps } from '@klamm/client'
import { defineQueue } from '@klamm/client/queue'
import type { Simulation } from 'klamm/simulation'
import { onStore } from './world.ts'

export type Code = (step: Steps) => unknown

function serviceIn(world: Simulation, shared: object) {
  const definition = (options?: object) =>
    defineQueue('orders', {
      ...{ client: world.client(), attempts: 3, backoff: false, jobs: { order: {} } },
      ...shared,
      ...options,
    })
  const [orders, seen] = [definition(), [] as string[]]
  const running: { close(): Promise<void> }[] = []
  const start = async (code: Code, options?: object, workerOptions?: object): Promise<void> => {
    const build = definition(options)
    const worker = await build.worker((_, { step }) => code(step as Steps), workerOptions)
    worker.on('failed', () => {})
    running.push(build)
  }
  const stop = () => Promise.all(running.splice(0).map(each => each.close()))
  const rest = (): Promise<void> => world.clock.sleep(20_000)
  return {
    ...{ orders, seen, start, stop, rest, world, clock: world.clock },
    async deploy(...build: Parameters<typeof start>): Promise<void> {
      await stop()
      await start(...build)
      await rest()
    },
    async add(jobId = 'a'): Promise<void> {
      await orders.add('order', undefined, { jobId })
      await rest()
    },
    job: (id = 'a') => orders.getJob(id),
    /** A step whose function, and whose undo, are noted in `seen`. */
    act: (step: Steps, name: string) =>
      step.run(name, () => seen.push(name), { undo: () => seen.push(`undo ${name}`) }),
    /** Lets a `nap` end. */
    wake: (): Promise<void> => world.clock.sleep(napMs),
    nap: (step: Steps, name = 'nap') => step.sleep(name, napMs),
  }
}

const napMs = 150_000

export function withBuilds(
  shared: object,
  body: (service: ReturnType<typeof serviceIn>) => Promise<void>,
): Promise<void> {
  return onStore((_, world) => body(serviceIn(world, shared)))()
}
