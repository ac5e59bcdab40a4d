// Kills and restarts a broker, and then replaces its disk, on the volume and under load. The other
// brokers must not be demoted or fenced.

import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { anonymousMbOf } from '../processes.ts'
import { Trickle } from '../queues/service/trickle.ts'
import { markdownTable, numberText, percentileOf } from '../report.ts'
import { type Brokers, brokerIds } from './brokers.ts'
import { balance, partitionsOf, replay, sendLive, storedTopics } from './topics.ts'
import { startTurn } from './turn.ts'
import { evict } from './volume.ts'
import { warningLines } from './warnings.ts'

const victim = 3
const others = brokerIds.filter(id => id !== victim)
const downMs = 5_000
const calmMs = 15_000
const value = 'x'.repeat(10_000)

const steps: readonly (readonly [string, (brokers: Brokers) => Promise<void>])[] = [
  ['before', () => sleep(calmMs)],
  ['kill and restart', brokers => restart(brokers, { keepsDisk: true })],
  ['new disk', brokers => restart(brokers, { keepsDisk: false })],
  ['after', brokers => balance(brokers).then(() => sleep(calmMs))],
]

const columns = [
  ...['step', 'seconds', 'p99, ms', 'max, ms', 'failed sends', 'MB read by the others'],
  ...['others fenced', 'others demoted', 'peak memory of each broker, MB'],
]

/** Prints a table. Resolves with false if a send failed, or another broker was affected. */
export async function recovers(brokers: Brokers): Promise<boolean> {
  const { site, settings } = brokers
  using _source = await settings.volume.readFrom('volume', site.directory)
  await using producer = brokers.kafka.producer()
  await using _replays = replayInLoop(brokers)
  const [rows, notes]: [string[][], string[]] = [[], []]
  let isPassed = true
  for (const [name, step] of steps) {
    let failed = 0
    let peaksMb: number[] = []
    using _sampler = setInterval(() => {
      peaksMb = brokerIds.map((id, i) =>
        Math.max(peaksMb[i] ?? 0, anonymousMbOf(brokers.pids([id]))),
      )
    }, 1_000)
    const sends = new Trickle(100, n => sendLive(producer, n, value).catch(() => failed++))
    const end = startTurn(site, settings.volume, brokers.pids(others))
    await step(brokers).finally(() => sends.stop())
    brokers.check()
    const { seconds, readMb, warnings } = end()
    const affected = (['fenced', 'demoted'] as const).map(how =>
      others.filter(id => warnings.some(each => each[how].includes(id))),
    )
    isPassed &&= failed === 0 && affected.flat().length === 0
    const latenciesMs = sends.take()
    const times = [seconds, percentileOf(latenciesMs, 99), percentileOf(latenciesMs, 100)]
    const row = [
      ...[name, ...times.map(numberText), `${failed}`, readMb.toFixed(0)],
      ...[...affected, peaksMb.map(Math.round)].map(list => list.join(', ') || 'none'),
    ]
    console.error(row.join(' | '))
    rows.push(row)
    notes.push(...warningLines(name, warnings))
  }
  console.log(`${markdownTable(columns, rows)}\n\n${notes.join('\n')}\n`)
  return isPassed
}

async function restart(brokers: Brokers, { keepsDisk }: { keepsDisk: boolean }): Promise<void> {
  const untilInSync = (is: boolean): Promise<void> =>
    brokers.until(`broker ${victim} to be ${is ? 'in' : 'out of'} sync`, async () =>
      (await partitionsOf(brokers)).every(({ isr }) => isr.includes(victim) === is),
    )
  await brokers.stop(victim, 'SIGKILL')
  await Promise.all([untilInSync(false), sleep(downMs)])
  if (!keepsDisk) await rm(join(brokers.site.directory, `broker-${victim}`), { recursive: true })
  await evict(brokers.site.directory)
  brokers.launch(victim)
  await untilInSync(true)
}

/** Disposing rejects if a replay has failed. */
function replayInLoop(brokers: Brokers): AsyncDisposable {
  const stop = new AbortController()
  const loop = async (): Promise<never> => {
    for (;;) {
      await Promise.all(storedTopics.map(topic => replay(brokers, topic, { stop: stop.signal })))
      await evict(brokers.site.directory)
    }
  }
  const failed = loop().catch((error: unknown) => (stop.signal.aborted ? undefined : error))
  return {
    async [Symbol.asyncDispose]() {
      stop.abort()
      const error = await failed
      if (error !== undefined) throw error
    },
  }
}
