// Jobs that kill their worker's process, among good jobs; a killed process is restarted (QUE-8,
// SHR-7). Random faults kill workers too, but never because of a job.

import { Kafka } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { demand } from '../violation.ts'
import { LockChecker } from './lock-checker.ts'
import { shareConfigs } from './share-options.ts'
import { createShareQueue, ShareQueue } from './share-queue.ts'
import { neverStored } from './stored-states.ts'

export interface PoisonOptions {
  /** The `attempts` of each queue. Every queue has ten jobs for each of `rounds`. */
  readonly attempts: readonly number[]
  readonly isStore?: boolean
  readonly rounds?: number
  /** The jobs of the first queue that kill their process. */
  readonly poison?: readonly number[]
  readonly killAfterMs?: number
  /** Whether such a job throws at once, so that its worker reports a failure before the kill. */
  readonly throwsFirst?: boolean
  readonly backoffMs?: number
  readonly processes?: number
  /** For each queue in each process. */
  readonly workers?: number
  readonly concurrency?: number
  readonly partitions?: number
  readonly brokerIds?: readonly number[]
}

const limitMs = 600_000
const brokers = ['broker-1:9092']

/** Resolves with the number of kills. Rejects if an invariant is violated. */
export async function runPoisonJobs(seed: number, options: PoisonOptions): Promise<number> {
  const world = new SimWorld({ seed })
  const attempts = Math.max(2, ...options.attempts)
  const share = { consumerCount: 1, lockMs: 30_000, window: 2_000, attempts }
  const locks = new LockChecker(share, { of: () => neverStored }, () => world.scheduler.nowMs)
  const uninstall = locks.install()
  try {
    const { brokerIds = [1] } = options
    const cluster = new SimCluster({ world, brokerIds, config: new Map(shareConfigs(share)) })
    for (const brokerId of brokerIds) cluster.start(brokerId)
    await world.scheduler.runUntilTrue(() => cluster.isReady(), limitMs)
    return await world.scheduler.settle(operate(world, options), limitMs).finally(() => {
      if (locks.failures.length > 0) throw locks.failures[0]
    })
  } finally {
    uninstall()
  }
}

async function operate(world: SimWorld, options: PoisonOptions): Promise<number> {
  const { rounds = 1, poison = [4], processes = 1, partitions = 1 } = options
  const backoff = { type: 'fixed', delay: options.backoffMs ?? 1_000 } as const
  const env = world.node('operator').start()
  const kafka = new Kafka({ brokers, env })
  for (const [i, attempts] of options.attempts.entries()) {
    if (options.isStore) await kafka.queue(`q${i}`, { attempts, partitions, backoff })
    else await createShareQueue(kafka, `q${i}`, { attempts, partitions })
    for (let n = 0; n < 10 * rounds; n++) {
      const name = i === 0 && poison.includes(n) ? 'poison' : 'good'
      const messages = [
        { value: `${n}`, partition: n % partitions, headers: { 'klamm.name': name } },
      ]
      await using producer = kafka.producer()
      await producer.send({ topic: `q${i}`, messages })
    }
  }
  let kills = 0
  for (let i = 0; i < processes; i++) startProcess(world, `process-${i}`, options, () => kills++)
  const dead: string[] = []
  for (const name of options.attempts.map((_, i) => `q${i}`)) {
    const queue = options.isStore ? await storeNamed(kafka, name) : new ShareQueue(kafka, name)
    for (let unfinished = 1; unfinished > 0; await env.clock.sleep(2_000)) {
      unfinished = await queue.unfinished()
    }
    for (const data of await queue.deadData()) dead.push(`${name}:${data}`)
  }
  const expected = poison.map(n => `q0:${n}`).sort()
  demand('QUE-8', dead.sort().join() === expected.join(), () => {
    return `the dead letters are ${dead}, but the jobs that kill their process are ${expected}`
  })
  return kills
}

async function storeNamed(kafka: Kafka, name: string) {
  const queue = await kafka.queue(name)
  return {
    unfinished: async (): Promise<number> => {
      const { waiting, active, delayed } = await queue.getJobCounts()
      return waiting + active + delayed
    },
    deadData: async () => (await queue.deadLetters.list()).map(({ data }) => data),
  }
}

function startProcess(world: SimWorld, name: string, options: PoisonOptions, onKill: () => void) {
  const { attempts, workers = 1, concurrency = 10, killAfterMs = 300 } = options
  const node = world.node(name)
  const start = async (): Promise<void> => {
    const env = node.start()
    const kafka = new Kafka({ brokers, env })
    const handler = async (job: { name: string }): Promise<void> => {
      if (job.name === 'poison') {
        env.clock.setTimer(killAfterMs, () => {
          onKill()
          node.crash('process')
          world.scheduler.after(1_000, () => void start())
        })
        if (options.throwsFirst) throw new Error('the first of two promises was rejected')
      }
      await env.clock.sleep(1_500)
    }
    const open = async (name: string) =>
      options.isStore ? await kafka.queue(name) : new ShareQueue(kafka, name)
    for (const queue of await Promise.all(attempts.map((_, i) => open(`q${i}`)))) {
      for (let i = 0; i < workers; i++) queue.worker(handler, { concurrency })
    }
  }
  void start()
}
