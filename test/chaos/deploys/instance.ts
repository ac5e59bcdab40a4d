// One instance of a service: it embeds a broker, adds jobs and works on them, and writes both to
// the ledger. Its settings come from the environment. On request, it fills or drains a backlog.

import { randomBytes } from 'node:crypto'
import { createRequire } from 'node:module'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Queue, Serde } from '@klamm/client'
import type * as Definitions from '@klamm/client/queue'
import type * as Cluster from '@klamm/cluster'
import { type Death, subscribeToKillingEvent, workOnKillingJob } from './killing-job.ts'
import { type Job, record } from './ledger.ts'

export type Request =
  | { readonly kind: 'fill'; readonly bytes: number }
  | { readonly kind: 'drain' }
  | { readonly kind: 'kill'; readonly death: Death }

export type Report =
  /** `problems` is empty if the instance is ready. */
  | {
      readonly kind: 'health'
      readonly problems: readonly string[]
      readonly ofCluster: readonly string[]
    }
  | { readonly kind: 'filled' }
  | { readonly kind: 'killerDead' }
  | { readonly kind: 'orders'; readonly orders: Orders }

/** Of the queue under load, if the instance has a build. */
export interface Orders {
  readonly dead: number
  readonly completed: number
  readonly tooNew: number
}

const addEveryMs = 100
const healthEveryMs = 250
const backlog = { jobBytes: 128 * 1_024, concurrency: 16 }

const [bundle = '', name = '', ledger = ''] = process.argv.slice(2)
const { startBroker, defineTopic }: typeof Cluster & typeof Definitions =
  createRequire(bundle)('klamm')
const tell = (report: Report): unknown => process.send?.(report)
process.on('disconnect', () => process.exit(1))

const version = process.env.BUILD === undefined ? undefined : Number(process.env.BUILD)
/** Like a schema that rejects the jobs of later builds. */
const data: Serde<Job> = {
  serialize: job => JSON.stringify([version, job]),
  deserialize(bytes) {
    const [written, job] = JSON.parse(Buffer.from(bytes).toString())
    if (written > (version ?? 0)) throw new Error(`build ${version} has got a job of ${written}`)
    return job
  },
}

let isStopping = false
const broker = await startBroker()
broker.closeOnSignal({
  before: () => {
    isStopping = true
  },
})
const opening = broker.ready().then(() => Promise.all([open('orders'), open('backlog')]))
const killing = opening.then(() => {
  const onDead = (): unknown => tell({ kind: 'killerDead' })
  if (process.env.KILLER === 'job') return workOnKillingJob(broker.client(), onDead)
  if (process.env.KILLER !== 'event') return undefined
  return subscribeToKillingEvent(defineTopic, broker.client(), onDead)
})
process.on('message', (request: Request) => void serve(request))
void reportHealth()
const [orders] = await opening
work(orders)
if (version !== undefined) void reportOrders()
for (let count = 0; !isStopping; count++) {
  void add(orders, { name: `${name}/${count}`, payload: `${count}` }, count % 5 === 0 ? 2_000 : 0)
  await sleep(addEveryMs)
}

/** A rejection would end an instance that is being stopped before it has opened its queues. */
function open(queue: string): Promise<Queue<Job>> {
  const opened = broker.client().queue<Job>(queue, { attempts: 100, backoff: false, version, data })
  return opened.catch(error => (isStopping ? new Promise(() => {}) : Promise.reject(error)))
}

function work(queue: Queue<Job>): void {
  queue.worker(({ data }) => record(ledger, 'ran', data), { concurrency: 10 })
}

async function add(queue: Queue<Job>, job: Job, delay = 0): Promise<boolean> {
  const [{ status }] = await Promise.allSettled([queue.add('job', job, delay > 0 ? { delay } : {})])
  record(ledger, status === 'fulfilled' ? 'added' : 'failed', job)
  return status === 'fulfilled'
}

async function serve(request: Request): Promise<void> {
  const [, waiting] = await opening
  if (request.kind === 'drain') return work(waiting)
  if (request.kind === 'kill') return void (await (await killing)?.(request.death))
  let left = Math.ceil(request.bytes / backlog.jobBytes)
  const addSome = async (): Promise<void> => {
    while (left > 0) {
      // Random, so that compression does not shrink the backlog much.
      const payload = randomBytes((backlog.jobBytes * 3) / 4).toString('base64')
      const job = { name: `backlog/${left--}`, payload }
      if (!(await add(waiting, job))) throw new Error(`${job.name} was not added`)
    }
  }
  await Promise.all(Array.from({ length: backlog.concurrency }, addSome))
  tell({ kind: 'filled' })
}

async function reportOrders(): Promise<void> {
  for (; !isStopping; await sleep(healthEveryMs)) {
    const summary = await orders.getSummary().catch(() => undefined)
    if (summary === undefined) continue
    const { totals, tooNew } = summary
    tell({ kind: 'orders', orders: { ...totals, tooNew: tooNew?.jobs ?? 0 } })
  }
}

async function reportHealth(): Promise<void> {
  for (; !isStopping; await sleep(healthEveryMs)) {
    const { reasons, cluster } = await broker.health()
    tell({ kind: 'health', problems: reasons, ofCluster: cluster.reasons })
  }
}
