// One subject of the benchmark: a worker and an inline broker from the source of a checkout. It
// answers each plan from its parent with their CPU time per step, in µs.
//
//   node worker-main.ts CHECKOUT [exact]

import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'

const [checkout = '.', replay] = process.argv.slice(2)
const source = pathToFileURL(resolve(checkout, 'packages/cluster/src/index.ts')).href
const { startCluster }: typeof import('@klamm/cluster') = await import(source)

export interface Plan {
  readonly jobs: number
  readonly steps: number
  /** Without it, the steps are `step.run`. */
  readonly sleepMs?: number
}

const cluster = await startCluster({
  zones: 1,
  mode: 'inline',
  durability: 'memory',
  logLevel: 'silent',
})
await cluster.ready()
const queue = await cluster.client().queue<Plan>('steps')
queue.worker(
  async ({ data: { steps, sleepMs } }, { step }) => {
    for (let i = 0; i < steps; i++) {
      await (sleepMs === undefined ? step.run(`s${i}`, () => i) : step.sleep(`s${i}`, sleepMs))
    }
  },
  { concurrency: 50, ...(replay === 'exact' && { replay }) },
)

async function costUs(plan: Plan): Promise<number> {
  const before = process.cpuUsage()
  const finish = async () => await (await queue.add('plan', plan)).waitUntilFinished()
  await Promise.all(Array.from({ length: plan.jobs }, finish))
  const { user, system } = process.cpuUsage(before)
  return (user + system) / (plan.jobs * plan.steps)
}

process.on('message', async (plan: Plan) => process.send?.(await costUs(plan)))
process.on('disconnect', () => queue.close().then(() => cluster.close()))
process.send?.('ready')
