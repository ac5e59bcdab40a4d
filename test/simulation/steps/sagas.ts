// Random sagas on a real broker in virtual time, while jobs are cancelled and workers and the
// broker crash. Checks the effects that are left, also after a redrive (STEP-20 and STEP-21).

import { seededRandom } from '@klamm/base'
import { type JobDetails, Kafka, type Queue, UnrecoverableError } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { demand } from '../violation.ts'
import { inMode, type Mode } from './modes.ts'

const names = ['a', 'b', 'c']
const options = { attempts: 2, backoff: false } as const

export async function simulateSagas(seed: number, mode: Mode = 'marked'): Promise<void> {
  const world = new SimWorld({ seed })
  const cluster = new SimCluster({
    world,
    brokerIds: [1],
    config: new Map([['default.replication.factor', '1']]),
  })
  cluster.start(1)
  await world.scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
  await world.scheduler.settle(new Sagas(cluster, seed, mode).run(), 3_600_000)
}

class Sagas {
  readonly #cluster: SimCluster
  readonly #seed: number
  readonly #mode: Mode
  readonly #below: (limit: number) => number
  /** By job, such as `do a` and `undo a`. */
  readonly #effects = Array.from({ length: 24 }, (): string[] => [])
  #machines = 0
  #isFixed = false

  constructor(cluster: SimCluster, seed: number, mode: Mode) {
    const random = seededRandom(seed)
    this.#cluster = cluster
    this.#seed = seed
    this.#mode = mode
    this.#below = limit => random.below(limit)
  }

  async run(): Promise<void> {
    const { kafka, clock } = this.#start()
    const queue = await kafka.queue<number>('sagas', options)
    const children = await kafka.queue<number>('children', options)
    children.worker(({ data }) => {
      if (!this.#isFixed) throw new UnrecoverableError('down')
      this.#effects[data]?.push('child')
    })
    let crash = await this.#work()
    const jobs = await queue.addBulk(this.#effects.map((_, data) => ({ name: 'saga', data })))
    const ids = jobs.map(({ id }) => id)
    for (let round = 0; round < 20; round++) {
      await clock.sleep(this.#below(600))
      const kind = this.#below(12)
      if (kind > 2) await queue.cancel(ids[this.#below(ids.length)] as string, { children: true })
      else if (kind > 0) {
        crash()
        crash = await this.#work()
      } else {
        this.#cluster.crash(1, 'process')
        this.#cluster.start(1)
      }
    }
    await this.#check(queue, ids, 'STEP-20')
    await clock.sleep(60_000)
    this.#isFixed = true
    for (const each of this.#seed % 2 ? [queue, children] : [children, queue]) {
      await each.deadLetters.redrive({ all: true })
      await clock.sleep(5_000)
    }
    await this.#check(queue, ids, 'STEP-21')
  }

  /** Returns a function that crashes the worker. */
  async #work(): Promise<() => void> {
    const { kafka, node, clock } = this.#start()
    const queue = await kafka.queue<number>('sagas', options)
    const worker = queue.worker(
      inMode(this.#mode, async ({ data }, { step }) => {
        const act = async (effect: string): Promise<void> => {
          await clock.sleep(this.#below(1_500))
          if (!this.#isFixed && this.#below(6) === 0) throw new Error('down')
          this.#effects[data]?.push(effect)
          await clock.sleep(this.#below(300))
        }
        if (data % 6 === 0) await step.invoke('child', 'children', data)
        for (const name of names) {
          await step.run(name, () => act(`do ${name}`), { undo: () => act(`undo ${name}`) })
          if (data % 2 === 1) await step.sleep(`after ${name}`, 500)
        }
        if (data % 5 === 1 && !this.#isFixed) throw new UnrecoverableError('declined')
      }),
      { concurrency: 24 },
    )
    worker.on('error', () => {})
    return () => node.crash('process')
  }

  async #check(
    queue: Queue<number>,
    ids: string[],
    invariant: 'STEP-20' | 'STEP-21',
  ): Promise<void> {
    for (const [i, id] of ids.entries()) {
      await queue.waitUntilFinished(id, { timeoutMs: 300_000 }).catch(() => {})
      const [job, effects = []] = [await queue.getJob(id), this.#effects[i]]
      const problem = problemOf(job, effects, invariant === 'STEP-21')
      demand(
        invariant,
        !problem,
        () => `SEED=${this.#seed}: ${problem}: ${JSON.stringify([effects, job])}`,
      )
    }
  }

  #start() {
    const node = this.#cluster.world.node(`machine-${this.#machines++}`)
    const env = node.start()
    const brokers = this.#cluster.brokerIds.map(id => `broker-${id}:9092`)
    return { kafka: new Kafka({ brokers, env }), node, clock: env.clock }
  }
}

function problemOf(
  job: JobDetails | undefined,
  effects: string[],
  isRedriven: boolean,
): string | false {
  const left = names.filter(
    name => effects.lastIndexOf(`do ${name}`) > effects.lastIndexOf(`undo ${name}`),
  )
  if (job?.finishedAt === undefined) return 'the job has not finished'
  if (effects.filter(each => each === 'child').length > 1) return 'a child has run twice'
  if (job.state === 'completed') return left.length < names.length && 'it rests on an undone step'
  if (job.undo?.state === 'failed') return isRedriven && 'the undo was not retried'
  if (left.length > 0) return `${left} was not undone`
  const first = effects.findIndex(each => each.startsWith('undo'))
  const rest = first === -1 ? [] : effects.slice(first)
  if (rest.some(each => each.startsWith('do'))) return 'a step has run after an undo'
  return rest.join() !== rest.toSorted().reverse().join() && 'the undos are out of order'
}
