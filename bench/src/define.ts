// The client's CPU time for `addBulk` on a definition with `typed()`, against a plain queue. The
// broker is a process of its own, so its time does not count.
//
//   npm run bench -- define [--rounds N]

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { Kafka } from '@klamm/client'
import { defineQueue, typed } from '@klamm/client/queue'
import { markdownTable, ratiosOf, spreadOf, spreadText, thisMachine } from './report.ts'
import { interleave } from './rounds.ts'

const rounds = Number(
  parseArgs({ options: { rounds: { type: 'string', default: '31' } } }).values.rounds,
)
const perCall = 1_000
const mail = (i: number) => ({
  to: `user-${i}@example.com`,
  subject: 'Welcome',
  userId: i,
  tags: ['a', 'b'],
})
const order = (i: number) => ({
  id: i,
  items: Array.from({ length: 20 }, (_, n) => ({
    sku: `sku-${n}`,
    quantity: n,
    price: 9.5,
    gift: false,
  })),
})
const loads = [
  ['4 members', 5, mail],
  ['an array of 20 objects', 2, order],
  ['4 members and a Date', 3, (i: number) => ({ ...mail(i), at: new Date(i) })],
] as const

function sum(all: readonly number[]): number {
  return all.reduce((a, b) => a + b)
}

async function measure(client: Kafka): Promise<void> {
  await using plain = await client.queue('plain')
  const defined = defineQueue('defined', { client, jobs: { a: { data: typed<unknown>() } } })
  const rows: string[][] = []
  for (const [title, calls, dataOf] of loads) {
    const jobs = Array.from({ length: perCall }, (_, i) => ({
      name: 'a' as const,
      data: dataOf(i),
    }))
    const subjects = [() => defined.addBulk(jobs), () => plain.addBulk(jobs)]
    const [own = [], other = []] = await interleave(
      subjects,
      { rounds, warmUpRounds: 4 },
      async add => {
        const before = process.cpuUsage()
        for (let i = 0; i < calls; i++) await add()
        const { user, system } = process.cpuUsage(before)
        return (user + system) / (calls * perCall)
      },
    )
    const figures = [own, other, ratiosOf(own, other)].map(each => spreadText(spreadOf(each)))
    const total = sum(own) / sum(other)
    rows.push([`${title}, ${JSON.stringify(dataOf(1)).length} bytes`, ...figures, total.toFixed(2)])
  }
  await defined.close()
  console.log(`${thisMachine()}\nCPU µs per job, ${rounds} rounds: median (range). Target: 1.15\n`)
  console.log(
    markdownTable(['data', 'definition', 'plain queue', 'ratio', 'ratio of the totals'], rows),
  )
}

const directory = mkdtempSync(join(tmpdir(), 'klamm-define-'))
const broker = fork(new URL('schedule-broker-main.ts', import.meta.url), [directory])
try {
  const [brokers] = await once(broker, 'message')
  await measure(new Kafka({ brokers, logger: 'error' }))
} finally {
  broker.kill('SIGKILL')
  await once(broker, 'exit')
  rmSync(directory, { recursive: true })
}
