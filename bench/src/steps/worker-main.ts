// One run of the benchmark: a worker and an inline broker from the source of a checkout. Prints
// their CPU time for each step, in µs, by row.
//
//   node worker-main.ts CHECKOUT [exact]

import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'

const [checkout = '.', replay] = process.argv.slice(2)
const source = pathToFileURL(resolve(checkout, 'packages/cluster/src/index.ts')).href
const { startCluster }: typeof import('@klamm/cluster') = await import(source)

interface Plan {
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

async function costUs(jobs: number, plan: Plan): Promise<number> {
  const before = process.cpuUsage()
  const finish = async () => await (await queue.add('plan', plan)).waitUntilFinished()
  await Promise.all(Array.from({ length: jobs }, finish))
  const { user, system } = process.cpuUsage(before)
  return (user + system) / (jobs * plan.steps)
}

// A sleep of 1 ms may be over before its job is suspended. One of 50 ms causes a replay.
const rows: Record<string, [jobs: number, Plan]> = {
  '`run`, 500 jobs of 10': [500, { steps: 10 }],
  '`run`, one job of 500': [1, { steps: 500 }],
  '`sleep` of 50 ms, 500 jobs of 10': [500, { steps: 10, sleepMs: 50 }],
  '`sleep` of 1 ms, 500 jobs of 10': [500, { steps: 10, sleepMs: 1 }],
  '`sleep` of 1 ms, one job of 200': [1, { steps: 200, sleepMs: 1 }],
}
// The warm-up.
await costUs(500, { steps: 10 })
await costUs(500, { steps: 10, sleepMs: 20 })
const costs: Record<string, number> = {}
for (const [row, [jobs, plan]] of Object.entries(rows)) costs[row] = await costUs(jobs, plan)
await queue.close()
await cluster.close()
console.log(JSON.stringify(costs))
