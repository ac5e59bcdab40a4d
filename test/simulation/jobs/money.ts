// Moves money between the keys of a queue with state, under all faults. Handlers are not
// deterministic, fail, sleep and are cancelled, and workers die. Each job also enqueues an entry
// for a ledger, which is compared with the accounts at the end.

import { type Random, seededRandom } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import { json, type Kafka, KafkaError } from '@klamm/client'
import { type Simulation, simulate } from 'klamm/simulation'
import { config, listAll } from '../queue/world.ts'
import { demand } from '../violation.ts'
import type { NamesResult } from './names.ts'

const keys = [...'abcde']
const openingBalance = 1_000

interface Account {
  readonly balance: number
  /** The number of jobs that have changed it. */
  readonly version: number
}

interface Entry extends Account {
  readonly key: string
  readonly job: string
  readonly change: number
}

/** Without `credit`, the job pays another account. */
interface Order {
  readonly credit?: number
}

export async function simulateMoney(seed: number, durationMs = 10_000): Promise<NamesResult> {
  let bank: Bank | undefined
  const failure = await simulate({ seed, aim: false, config, limit: '1h' }, world => {
    bank = new Bank(world)
    return bank.go(durationMs)
  }).then(
    () => undefined,
    (error: Error) => (error.cause ?? error) as Error,
  )
  return { failure, traceHash: bank?.world.traceHash ?? '', calls: bank?.runs ?? 0 }
}

type Queues = Awaited<ReturnType<Bank['open']>>

class Bank {
  readonly world: Simulation
  runs = 0
  readonly #random: Random
  readonly #partitions: number
  /** The jobs that a worker has reported as completed. */
  readonly #completed = new Set<string>()

  constructor(world: Simulation) {
    this.world = world
    this.#random = seededRandom(`money ${world.seed}`)
    this.#partitions = 1 + this.#random.below(3)
  }

  async open(kafka: Kafka, clock: Clock) {
    const formats = { data: json<Order>(), state: json<Account>() }
    const settings = { partitions: this.#partitions, attempts: 1_000, backoff: false } as const
    return await persistently(clock, async () => ({
      accounts: await kafka.queue('accounts', { ...formats, ...settings }),
      ledger: await kafka.queue<Entry>('ledger'),
    }))
  }

  async go(durationMs: number): Promise<void> {
    const { world } = this
    const kafka = world.client()
    const queues = await this.open(kafka, world.clock)
    for (const name of ['a', 'b']) {
      world.program(name, async process =>
        this.#work(await this.open(process.client(), process.clock), process.clock),
      )
    }
    await this.#order(kafka, queues, world.clock.monotonicMs() + durationMs)
    await world.heal()
    this.#work(queues, world.clock)
    // The partitions are not asked at one moment, so a credit may be in none of the answers.
    for (let last = '', same = 0; same < 3; await world.clock.sleep(5_000)) {
      const { counts } = await persistently(world.clock, () => queues.accounts.getSummary())
      const isIdle = counts.waiting + counts.active + counts.delayed + counts.suspended === 0
      same = isIdle && JSON.stringify(counts) === last ? same + 1 : 0
      last = JSON.stringify(counts)
    }
    await this.#check(queues)
  }

  async #order(kafka: Kafka, { accounts }: Queues, untilMs: number): Promise<void> {
    const [random, { clock }] = [this.#random, this.world]
    const producer = kafka.producer({ transactionalId: 'orders' })
    while (clock.monotonicMs() < untilMs) {
      const [key, length] = [random.pick(keys), 1 + random.below(12)]
      const produce = () => {
        const message = () => ({ key, value: '{}', partition: random.below(this.#partitions) })
        const record = { topic: accounts.topic, messages: Array.from({ length }, message) }
        return producer.transaction(tx => tx.send(record))
      }
      const add = async () => {
        const orders = Array.from({ length }, () => ({ name: 'pay', data: {}, opts: { key } }))
        const { id } = random.pick(await accounts.addBulk(orders))
        if (random.chance(0.5)) await accounts.cancel(id)
      }
      // Whether an order arrives, or arrives twice, makes no difference to the sum.
      await (random.chance(0.25) ? produce() : add()).catch(unlessKafkaError)
      await clock.sleep(random.below(600))
    }
  }

  #work({ accounts, ledger }: Queues, clock: Clock): void {
    const random = this.#random
    const worker = accounts.worker(
      async ({ id, key = '', data }, { state, enqueue, step }) => {
        this.runs += 1
        const stored = state.value ?? { balance: openingBalance, version: 0 }
        const hasSteps = seededRandom(id).chance(0.15)
        const before = hasSteps ? await step.run('read', () => stored) : stored
        const change = data.credit ?? -random.below(Math.min(before.balance, 200) + 1)
        const account = { balance: before.balance + change, version: before.version + 1 }
        state.set(account)
        enqueue(ledger, 'entry', { ...account, key, job: id, change })
        if (data.credit === undefined) {
          enqueue(accounts, 'credit', { credit: -change }, { key: random.pick(keys) })
        }
        if (hasSteps && seededRandom(`${id} nap`).chance(0.2)) await step.sleep('nap', 3_000)
        if (random.chance(0.3)) await clock.sleep(random.below(20))
        if (random.chance(0.05)) throw new Error('try again')
      },
      { concurrency: 1 + random.below(3) },
    )
    worker.on('completed', ({ id }) => this.#completed.add(id)).on('error', () => {})
  }

  async #check({ accounts, ledger }: Queues): Promise<void> {
    const entries = (await listAll(ledger)).map(({ data }) => data as Entry)
    const jobs = new Set(entries.map(({ job }) => job))
    demand('STATE-1', jobs.size === entries.length, () => 'a job has enqueued its entry twice')
    for (const id of this.#completed) {
      demand('STATE-1', jobs.has(id), () => `job ${id} has completed without its entry`)
    }
    for (const { id, state } of await listAll(accounts)) {
      const isRight = jobs.has(id) === (state === 'completed')
      demand('STATE-1', isRight, () => `the ledger is wrong about job ${id}, which is ${state}`)
    }
    let total = 0
    for (const key of keys) {
      const own = entries.filter(each => each.key === key).sort((a, b) => a.version - b.version)
      let balance = openingBalance
      for (const [i, entry] of own.entries()) {
        balance += entry.change
        const isNext = entry.version === i + 1 && entry.balance === balance
        demand('STATE-2', isNext, () => `job ${entry.job} has not seen change ${i} of ${key}`)
      }
      const stored = (await accounts.getState(key)) ?? { balance: openingBalance, version: 0 }
      const isLast = stored.balance === balance && stored.version === own.length
      demand('STATE-1', isLast, () => `the state of ${key} is not that of its last job`)
      total += stored.balance
    }
    demand('STATE-1', total === keys.length * openingBalance, () => `the accounts hold ${total}`)
  }
}

function unlessKafkaError(error: unknown): void {
  if (!KafkaError.is(error)) throw error
}

async function persistently<T>(clock: Clock, call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await call()
    } catch (error) {
      if (!(KafkaError.is(error) && (error.retriable || error.code.endsWith('_TIMEOUT'))))
        throw error
      await clock.sleep(500)
    }
  }
}
