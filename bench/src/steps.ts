// What a durable step costs: this checkout against the last release, and a job's late steps against
// its early ones. Each run is a new process with one inline broker, and the two take turns.
//
//   npm run bench -- steps [--quick] [--checkout DIRECTORY]

import { execFileSync } from 'node:child_process'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import { checkOut, releaseCommits } from '../../scripts/checkout.ts'
import { markdownTable, ratiosOf, spreadOf, spreadText, thisMachine } from './report.ts'
import { interleave } from './rounds.ts'

/** Prints the CPU time of the worker and the broker for each step, in µs, by row. */
function program(checkout: string): string {
  const source = pathToFileURL(resolve(checkout, 'packages/cluster/src/index.ts')).href
  return `
    const { startCluster } = await import(${JSON.stringify(source)})
    const options = { zones: 1, mode: 'inline', durability: 'memory', logLevel: 'silent' }
    const cluster = await startCluster(options)
    await cluster.ready()
    const queue = await cluster.client().queue('steps')
    const cpuUs = () => { const { user, system } = process.cpuUsage(); return user + system }
    const marks = new Map()
    queue.worker(async ({ id, name, data: count }, { step }) => {
      for (let i = 0; i < count; i++) {
        if (!marks.has(id + i)) marks.set(id + i, cpuUs())
        await (name === 'run' ? step.run('s' + i, () => i) : step.sleep('s' + i, 1))
      }
    }, { concurrency: 50 })
    const finish = async (name, count) => {
      const job = await queue.add(name, count)
      await job.waitUntilFinished()
      return job.id
    }
    const many = async (name, jobs, count) => {
      const startUs = cpuUs()
      await Promise.all(Array.from({ length: jobs }, () => finish(name, count)))
      return (cpuUs() - startUs) / (jobs * count)
    }
    const costs = {}
    for (const name of ['run', 'sleep']) {
      await many(name, 300, 10)
      costs[name + ', 50 jobs at once'] = await many(name, 500, 10)
      await finish(name, 200)
      const id = await finish(name, 551)
      for (const i of [5, 500]) {
        costs[name + ', steps ' + i + ' to ' + (i + 49)] =
          (marks.get(id + (i + 50)) - marks.get(id + i)) / 50
      }
    }
    await queue.close()
    await cluster.close()
    console.log(JSON.stringify(costs))`
}

const { values } = parseArgs({
  options: { quick: { type: 'boolean' }, checkout: { type: 'string' } },
})
const other = values.checkout ?? checkOut([...releaseCommits().values()].at(-1) ?? '')
const rounds = values.quick ? 3 : 9
const [ours = [], theirs = []] = await interleave(
  [join(import.meta.dirname, '../..'), other],
  { rounds },
  (checkout): Record<string, number> => {
    const args = ['--input-type=module', '--eval', program(checkout)]
    return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' }))
  },
)
const rows = Object.keys(ours[0] ?? {}).map(row => {
  const [a = [], b = []] = [ours, theirs].map(runs => runs.map(costs => costs[row] ?? 0))
  return [row, ...[a, b, ratiosOf(a, b)].map(figures => spreadText(spreadOf(figures)))]
})
console.log(`${thisMachine()}\nCPU µs per step, ${rounds} rounds: median (range)\n`)
console.log(markdownTable(['step', 'this checkout', 'the other', 'ratio'], rows))
