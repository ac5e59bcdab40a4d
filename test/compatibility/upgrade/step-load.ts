// Jobs with steps, tenants and a child job, which workers of two releases suspend and continue for
// each other while the brokers are upgraded.

import assert from 'node:assert/strict'
import type { Kafka, Queue } from '@klamm/client'
import { feed } from '../../integration/interop/applications/trial.ts'

interface Queues {
  readonly orders: Queue<number, unknown>
  readonly labels: Queue<number, string>
}

/** Jobs wait for their signal for this many rounds of adds. */
const signalDelayRounds = 20

export class StepLoad {
  readonly #clients: Queues[] = []
  /** The jobs whose handler has got past its first step, which must then never run again. */
  readonly #invoiced = new Set<number>()
  readonly #repeated: number[] = []
  #feed: ReturnType<typeof feed> | undefined
  #addedCount = 0

  static async start(kafka: Kafka): Promise<StepLoad> {
    const load = new StepLoad()
    await load.addClient(kafka)
    load.#feed = feed(round => load.#add(round))
    return load
  }

  /** The client adds and signals its share of the jobs, and works on any. */
  async addClient(kafka: Kafka): Promise<void> {
    const options = { attempts: 20, backoff: { type: 'fixed', delay: 50 }, partitions: 3 } as const
    const orders = await kafka.queue<number, unknown>('upgrade-orders', options)
    const labels = await kafka.queue<number, string>('upgrade-labels', options)
    const workers = [
      labels.worker(({ data }) => `label ${data}`, { concurrency: 10 }),
      orders.worker(
        async ({ data: n }, { step }) => {
          const invoice = await step.run('invoice', () => {
            if (this.#invoiced.has(n)) this.#repeated.push(n)
            return `invoice ${n}`
          })
          await step.sleep('rest', 100)
          this.#invoiced.add(n)
          return [invoice, await step.waitForEvent('paid'), await step.invoke('label', labels, n)]
        },
        { concurrency: 10 },
      ),
    ]
    // A worker reports each request that a restart interrupts, and continues.
    for (const worker of workers) worker.on('error', () => {})
    this.#clients.push({ orders, labels })
  }

  /** Waits for every job, and checks its result. */
  async finish(): Promise<void> {
    await this.#feed?.stop()
    const count = this.#addedCount
    for (let n = Math.max(0, count - signalDelayRounds); n < count; n++) await this.#signal(n)
    for (let n = 0; n < count; n++) {
      const result = await this.#ordersFor(n).waitUntilFinished(`order-${n}`)
      assert.deepEqual(result, [`invoice ${n}`, `payment ${n}`, `label ${n}`])
    }
    assert.deepEqual(this.#repeated, [], 'a stored step must not run again')
    assert.ok(count > signalDelayRounds, 'jobs must have been signalled during the upgrade')
    await Promise.all(this.#clients.flatMap(each => [each.orders.close(), each.labels.close()]))
  }

  async #add(round: number): Promise<void> {
    const n = this.#addedCount++
    await this.#ordersFor(round).add('order', n, { jobId: `order-${n}`, group: `tenant-${n % 5}` })
    if (n >= signalDelayRounds) await this.#signal(n - signalDelayRounds)
  }

  async #signal(n: number): Promise<void> {
    await this.#ordersFor(n + 1).signal(`order-${n}`, 'paid', `payment ${n}`)
  }

  #ordersFor(turn: number): Queues['orders'] {
    return this.#clients[turn % this.#clients.length]!.orders
  }
}
