// Kills brokers and workers with SIGKILL under a load of flows with tenants and steps.
// Checks every result, that no stored step runs again, and the tenants' limit.

import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fork } from '@klamm/base/fixture'
import { Kafka, type Queue } from '@klamm/client'
import { feed } from '../../integration/interop/applications/trial.ts'
import { type Scenario, startBrokers } from './scenario.ts'

const tenantLimit = 2

export async function flows(scenario: Scenario): Promise<string> {
  await using cluster = await startBrokers(scenario)
  const kafka = new Kafka({ brokers: cluster.bootstrapServers, logger: 'error' })
  const options = { attempts: 50, partitions: 3, groups: { concurrency: tenantLimit } }
  await using parts = await kafka.queue<number, number>('parts', options)
  await using orders = await kafka.queue<number, number>('orders', options)
  const history = join(scenario.directory, 'history.jsonl')
  const main = new URL('flow-worker-main.ts', import.meta.url)
  const start = (): ChildProcess => fork(main, [cluster.bootstrapServers.join(','), history])
  const workers = [start(), start()]
  using stack = new DisposableStack()
  stack.defer(() => workers.map(worker => worker.kill('SIGKILL')))
  const ids = new Map<number, string>()
  let mostActive = 0
  await using load = feed(async n => {
    const opts = { group: `tenant-${n % 5}` }
    const { jobs } = await kafka.addFlow([
      ...[1, 2, 3, 4].map(i => ({ ref: `more-${i}`, queue: parts, data: i, opts })),
      { ref: 'left', queue: parts, data: n, opts },
      { ref: 'right', queue: parts, data: 1 },
      { ref: 'order', queue: orders, data: n, opts, dependsOn: ['left', 'right'] },
    ])
    ids.set(n, jobs.order!.id)
    // A job in another partition is found only once the flow has reached it.
    while (!(await orders.signal(jobs.order!.id, 'go', 7))) await sleep(20)
    for (const { id, active } of (await parts.getGroups()).groups) {
      if (id !== '') mostActive = Math.max(mostActive, active)
    }
  })
  for (let round = 0; round < scenario.rounds; round++) {
    const [brokerId, index] = [1 + (round % scenario.brokers), round % workers.length]
    await sleep(3_000)
    scenario.log(`killing broker ${brokerId} and worker ${index}`)
    const exited = once(workers[index]!, 'exit')
    workers[index]!.kill('SIGKILL')
    await Promise.all([cluster.kill(brokerId), exited])
    workers[index] = start()
    await cluster.restart(brokerId)
  }
  await load.stop()
  for (const [n, id] of ids) {
    assert.equal(await orders.waitUntilFinished(id), 4 * n + 9, `the result of flow ${n}`)
  }
  assert.equal(mostActive, tenantLimit, 'the most running jobs that a tenant was seen with')
  for (let i = 0; i < 300 && (await unfinished(parts)) > 0; i++) await sleep(100)
  const { completed } = (await parts.getSummary()).totals
  assert.equal(completed, 7 * ids.size, 'each part must complete once')
  const tokens = new Map<number, number>()
  for (const line of readFileSync(history, 'utf8').trim().split('\n')) {
    const [event, n, token] = JSON.parse(line)
    if (event === 'drawn') assert.ok(!tokens.has(n), `the stored step of flow ${n} ran again`)
    else assert.equal(tokens.get(n) ?? token, token, `the stored step of flow ${n} has changed`)
    if (event === 'stored') tokens.set(n, token)
  }
  return `all ${ids.size} flows have the right result, and no stored step ran again`
}

async function unfinished(queue: Queue<number, number>): Promise<number> {
  const { waiting, active, delayed } = await queue.getJobCounts()
  return waiting + active + delayed
}
