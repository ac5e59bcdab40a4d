// A service whose instances work on their own queue, and a job that kills each process that runs
// it. The quorum survives, other jobs go on, and only that job is a dead letter (invariant JOB-30).

import { addressText, type Env } from '@klamm/base/env'
import { type Job, type JobContext, Kafka, type Queue, type Worker } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { exitLimitsMs } from '../../../packages/cluster/src/launch/exit-stop.ts'
import { ClusterNetwork } from '../../../packages/node/src/join/cluster-network.ts'
import { demand } from '../violation.ts'
import { Fleet, type Instance, peerPort } from './fleet.ts'
import { scenarioOf } from './scenario.ts'
import { configOf } from './simulation.ts'

export interface Crashes {
  readonly instances: number
  /** Whether a killed instance restarts on its disk, or is replaced by an empty one. */
  readonly keepsDisks: boolean
  readonly replaceAfterMs: number
  /** Whether the handler throws, and its process ends a moment later. */
  readonly throwsFirst: boolean
  /** How many jobs of 3 s each instance is running when the first one dies. */
  readonly bystanders: number
  readonly isOrdered: boolean
  /** Whether an instance's address vanishes when its process has ended, as a container's does. */
  readonly losesAddress?: boolean
  /** Whether the process exits, as after an uncaught error: its broker first stops gracefully. */
  readonly exits?: boolean
  readonly config?: Readonly<Record<string, string>>
}

export interface LongRun {
  readonly id: string
  readonly slot: number
  readonly startMs: number
  readonly attemptsMade: number
  endMs?: number
}

const never = new AbortController().signal

export class CrashingService {
  readonly world: SimWorld
  readonly fleet: Fleet
  readonly crashes: Crashes
  readonly completed: string[] = []
  kills = 0
  /** The kills that left no majority of the voters. */
  lostQuorums = 0
  /** The runs of the jobs that are named `long`, and take a minute. */
  readonly longRuns: LongRun[] = []
  /** Where the first attempt of a job that is named `flaky` has failed. */
  failedSlot: number | undefined
  /** By slot: the latest worker. */
  readonly workers = new Map<number, Pick<Worker, 'concurrency' | 'pause' | 'close'>>()
  readonly #withWorker = new WeakSet<Env>()

  constructor(seed: number, given: Partial<Crashes> = {}) {
    this.world = new SimWorld({ seed, disk: { capacityBytes: 1_000_000_000 } })
    const random = this.world.random('crashes')
    const instances = given.instances ?? random.pick([1, 3, 3, 3, 4])
    this.crashes = {
      instances,
      keepsDisks: instances === 1 || random.chance(0.3),
      replaceAfterMs: random.pick([1_000, 20_000, 45_000]),
      throwsFirst: random.chance(0.3),
      bystanders: random.pick([0, 5, 250]),
      isOrdered: random.chance(0.3),
      losesAddress: random.chance(0.3),
      exits: random.chance(0.4),
      ...given,
    }
    const size = { slots: [1, 2, 3, 4, 5], expect: Math.min(instances, 3), dataBrokers: 3 }
    const scenario = { ...scenarioOf(seed, 0), ...size, join: 'dns', dnsLagMs: 0 } as const
    const config = new Map([...configOf(scenario), ...Object.entries(given.config ?? {})])
    config.delete('klamm.autopilot.replace.after.ms')
    this.fleet = new Fleet(this.world, scenario, config)
  }

  async form(): Promise<Queue> {
    const { fleet, crashes } = this
    while (fleet.instances.size < crashes.instances) fleet.add()
    const voters = () => fleet.controller?.quorum.status.configuration.voters.length
    await this.until('the cluster forms', () => voters() === Math.min(crashes.instances, 3))
    const queue = await this.wait(this.#open(this.world.node('application').start()))
    await this.sleep(1_000)
    return queue
  }

  /** Starts the service, and adds the job `killer` and the bystanders. */
  async start(): Promise<Queue> {
    const { crashes } = this
    const queue = await this.form()
    const bystanders = Array.from({ length: crashes.bystanders * crashes.instances }, () => ({
      name: 'slow',
      data: 0,
    }))
    const key = crashes.isOrdered ? { key: 'same' } : {}
    const killer = { name: 'killer', data: 0, opts: { jobId: 'killer', ...key } }
    await this.wait(queue.addBulk([...bystanders, killer, { name: 'next', data: 0, opts: key }]))
    return queue
  }

  async until(what: string, isDone: () => boolean, limitMs = 90_000): Promise<void> {
    const isReached = await this.world.scheduler.runUntilTrue(() => {
      for (const instance of this.fleet.instances.values()) this.#startWorker(instance)
      return isDone()
    }, limitMs)
    demand('JOB-30', isReached, () => `not within ${limitMs} ms: ${what}`)
    if (this.fleet.failures.length > 0) throw this.fleet.failures[0]
  }

  async wait<T>(work: Promise<T>): Promise<T> {
    let isSettled = false
    void Promise.allSettled([work]).then(() => {
      isSettled = true
    })
    await this.until('a call ends', () => isSettled)
    return work
  }

  sleep(ms: number): Promise<void> {
    return this.wait(new Promise(resolve => this.world.scheduler.after(ms, resolve)))
  }

  #open(env: Env, brokerId = -1, isBrokerCutOff?: () => boolean): Promise<Queue> {
    const { joinHosts, resolve } = this.fleet
    const join = joinHosts.map(host => ({ kind: 'tcp', host, port: peerPort }) as const)
    const network = new ClusterNetwork({ ...env, sockets: env.peers, resolve, join })
    const ownerId = `${this.kills}`
    const own = {
      ...env,
      network,
      localBrokerId: () => brokerId,
      brokerOwnerId: () => ownerId,
      isBrokerCutOff,
    }
    const kafka = new Kafka({ brokers: join.map(addressText), env: own })
    const backoff = { type: 'fixed', delay: 1_000 } as const
    return kafka.queue('orders', { attempts: 3, backoff, ordered: this.crashes.isOrdered })
  }

  #startWorker(instance: Instance): void {
    const { broker, env } = instance.process ?? {}
    if (env === undefined || !broker?.isServing || this.#withWorker.has(env)) return
    this.#withWorker.add(env)
    const { throwsFirst, bystanders } = this.crashes
    const { scheduler } = this.world
    const run = async (
      { id, name, attemptsMade }: Job<unknown>,
      { signal }: JobContext,
    ): Promise<void> => {
      // An exit blocks the application's thread.
      if (this.crashes.exits && instance.process?.isStopping) await new Promise(() => {})
      if (name === 'long') {
        const long: LongRun = { id, slot: instance.slot, startMs: scheduler.nowMs, attemptsMade }
        this.longRuns.push(long)
        await env.clock.sleep(60_000, signal).finally(() => {
          long.endMs = scheduler.nowMs
        })
      }
      if (name === 'flaky' && attemptsMade === 0) {
        this.failedSlot = instance.slot
        throw new Error('the mail server is down')
      }
      // A job that was interrupted twice runs alone, so hundreds of them would take long.
      if (name === 'slow' && attemptsMade < 2) await env.clock.sleep(3_000, never)
      if (name !== 'killer') return void this.completed.push(name)
      env.clock.setTimer(200, () => this.world.scheduler.after(0, () => void this.#kill(instance)))
      if (!throwsFirst) await env.clock.sleep(1_000, never)
      throw new Error('the first of two promises was rejected')
    }
    let isCutOff = false
    broker.quorum.onCutOff(now => {
      isCutOff = now
    })
    this.#open(env, broker.quorum.status.id.nodeId, () => isCutOff).then(
      queue => {
        const worker = queue.worker(run, { concurrency: bystanders + 2 }).on('error', () => {})
        this.workers.set(instance.slot, worker)
      },
      () => this.#withWorker.delete(env),
    )
  }

  async #kill({ slot, process }: Instance): Promise<void> {
    if (process === undefined || process.isStopping) return
    const { fleet, crashes } = this
    const voters = process.broker?.quorum.status.configuration.voters ?? []
    this.kills += 1
    if (crashes.exits) await fleet.stop(slot, exitLimitsMs.handOver)
    if (crashes.keepsDisks) fleet.crash(slot, 'process')
    else fleet.remove(slot, 'process')
    // Its sockets are closed by now, but no connection to it is refused.
    if (crashes.losesAddress) this.world.network.nodeDied(fleet.node(slot).name, 'power')
    const running = fleet.brokers.map(({ quorum }) => quorum.status.id.nodeId)
    const left = voters.filter(({ nodeId }) => running.includes(nodeId))
    if (crashes.instances > 1 && 2 * left.length <= voters.length) this.lostQuorums += 1
    this.world.scheduler.after(crashes.replaceAfterMs, () =>
      crashes.keepsDisks ? fleet.start(slot) : fleet.add(),
    )
  }
}

/** Resolves with the failure, if there is one. */
export async function simulateCrashingJob(
  seed: number,
  given?: Partial<Crashes>,
): Promise<Error | undefined> {
  return await run(new CrashingService(seed, given)).then(
    () => undefined,
    (error: Error) => error,
  )
}

async function run(service: CrashingService): Promise<void> {
  const { instances, bystanders, isOrdered } = service.crashes
  const check = (holds: boolean, problem: string): void =>
    demand('JOB-30', holds, () => `${problem}: ${JSON.stringify(service.crashes)}`)
  const queue = await service.start()
  for (let round = 0; ; round++) {
    await service.sleep(5_000)
    check(service.lostQuorums === 0, `kill ${service.kills} has ended the quorum`)
    check(round < 80, 'the jobs have not ended')
    const hasNextRun = service.completed.includes('next')
    const counts = await service.wait(queue.getJobCounts().catch(() => undefined))
    if (counts === undefined) continue
    check(!isOrdered || !hasNextRun || counts.dead > 0, 'a job has overtaken the killer of its key')
    if (counts.waiting + counts.active + counts.delayed === 0) break
  }
  const { totals } = await service.wait(queue.getSummary())
  const killer = await service.wait(queue.getJob('killer'))
  check(killer?.state === 'dead', `the killer is ${killer?.state}`)
  check(totals.completed === instances * bystanders + 1, `${totals.completed} jobs have completed`)
}

/** Each instance that the job kills is back after 1 s. The job must not wait out its lock. */
export async function simulateRestarts(seed: number, instances: number): Promise<void> {
  const crashes = { keepsDisks: true, replaceAfterMs: 1_000, throwsFirst: false, bystanders: 0 }
  const service = new CrashingService(seed, { ...crashes, instances, exits: false })
  await service.start()
  for (const kills of [1, 2, 3])
    await service.until(`run ${kills} of the job`, () => service.kills >= kills, 15_000)
}
