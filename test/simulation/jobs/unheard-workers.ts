// A worker is killed with its job, and the queue's leader then restarts again and again. No leader
// starts the wait for it anew, and none takes the job of one that lives (invariant JOB-94).

import { Kafka } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { demand } from '../violation.ts'

export interface Restarts {
  /** From the kill to the first restart. */
  readonly firstAfterMs: number
  readonly everyMs: number
}

const brokers = ['broker-1:9092']
/** One lock, and what the first and the last leader may add. */
const limitMs = 45_000

export async function simulateUnheardWorker(
  seed: number,
  { firstAfterMs, everyMs }: Restarts,
): Promise<void> {
  const world = new SimWorld({ seed })
  const { scheduler } = world
  const cluster = new SimCluster({ world, brokerIds: [1], config: new Map() })
  cluster.start(1)
  await scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
  const runs: string[] = []
  const work = async (machine: string, id: string): Promise<void> => {
    const kafka = new Kafka({ brokers, env: world.node(machine).start() })
    const queue = await scheduler.settle(kafka.queue('mail'))
    queue
      .worker(job => new Promise(() => runs.push(`${job.id} on ${machine}`)))
      .on('error', () => {})
    await scheduler.settle(queue.add('send', 0, { jobId: id }))
    await scheduler.runFor(1_000)
  }
  await work('living', 'kept')
  await work('killed', 'lost')
  await work('spare', 'lost')
  world.node('killed').crash('process')
  const ran = (run: string): boolean => runs.includes(run)
  await scheduler.runFor(firstAfterMs)
  for (let ms = firstAfterMs; ms < 3 * limitMs; ms += everyMs) {
    demand(
      'JOB-94',
      ms < limitMs || ran('lost on spare'),
      () => `the job has not run after ${ms} ms`,
    )
    cluster.crash(1, 'process')
    cluster.start(1)
    await scheduler.runFor(everyMs)
  }
  const expected = 'kept on living,lost on killed,lost on spare'
  demand('JOB-94', runs.join() === expected, () => `the runs were: ${runs}`)
}
