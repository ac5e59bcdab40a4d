// npm run suite -- interop:rebalances HOST:PORT: runs the programs of the guide to partitions on
// any cluster, while a second member and a Java member come and go. KAFKA_HOME must be set.

import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { spawn } from '@klamm/base/fixture'
import { type Consumer, Kafka } from '@klamm/client'
import { checkCounts, watched } from '../../../simulation/rebalances/checks.ts'
import {
  Database,
  type PatternName,
  patterns,
  type Site,
} from '../../../simulation/rebalances/patterns.ts'
import { demand } from '../../../simulation/violation.ts'

const [brokers = '', home] = [process.argv[2], process.env.KAFKA_HOME]
if (brokers === '' || home === undefined) throw new Error('pass HOST:PORT, and set KAFKA_HOME')
const kafka = new Kafka({ brokers })
const source = fileURLToPath(new URL('GroupMembers.java', import.meta.url))
const java = spawn('java', ['-cp', `${home}/libs/*`, '-XX:TieredStopAtLevel=1', source, brokers])
java.stderr.pipe(process.stderr)
const javaLines: string[] = []
createInterface(java.stdout).on('line', line => javaLines.push(line))

async function until(what: string, condition: () => boolean): Promise<void> {
  for (let n = 0; n < 1_800 && !condition(); n++) await sleep(100)
  if (!condition()) throw new Error(`timed out waiting for ${what}`)
}

async function run(name: PatternName, groupProtocol: Site['groupProtocol']): Promise<string> {
  const groupId = `${name}-${groupProtocol}-${Date.now()}`
  const topics = [`${groupId}-left`, `${groupId}-right`]
  await using admin = kafka.admin()
  await using producer = kafka.producer()
  await admin.createTopics({ topics: topics.map(topic => ({ topic, numPartitions: 3 })) })
  const [db, sent, problems] = [new Database(), [] as string[], [] as string[]]
  const start = () => {
    const stop = new AbortController()
    const common = { groupId, topics, groupProtocol, fromBeginning: true }
    let consumer: Consumer
    const running = patterns[name].run({
      db,
      groupProtocol,
      signal: stop.signal,
      roundTrip: () => sleep(50),
      consumer: own =>
        (consumer = kafka.consumer({ ...common, ...own, ...watched(own, problems) })),
    })
    return {
      owns: (count: number) =>
        until(`${count} partitions`, () => consumer.assignment().length === count),
      caughtUp: () => consumer.caughtUp(),
      stop: () => Promise.all([running, stop.abort()]),
    }
  }
  let isSending = true
  const sending = (async () => {
    for (let round = 0; isSending; round++) {
      const messages = [0, 1, 2].map(partition => ({ partition, value: `${round}.${partition}` }))
      await Promise.all([producer.send({ topic: topics[round % 2]!, messages }), sleep(300)])
      sent.push(...messages.map(({ value }) => value))
    }
  })()
  const ofJava = () => javaLines.flatMap(line => line.split(`${groupId} got `)[1] ?? [])
  const first = start()
  await first.owns(6)
  java.stdin.write(`join ${groupId} ${groupProtocol} ${name === 'join'} ${topics}\n`)
  await until('the Java member', () => ofJava().length > 10)
  const second = start()
  await second.owns(2)
  await sleep(3_000)
  await first.stop()
  await sleep(7_000)
  java.stdin.write(`leave ${groupId}\n`)
  await second.owns(6)
  isSending = false
  await sending
  await second.caughtUp()
  await second.stop()
  demand('GRP-12', problems.length === 0, () => `${problems[0]}`)
  // A program with its own offsets also reads what the Java member had, which stores none.
  const others = patterns[name].isExact ? [] : ofJava()
  checkCounts('stored', sent, [...db.stored, ...others], false)
  checkCounts('delivered', sent, [...db.delivered, ...others], false)
  return `${sent.length} messages once each, ${ofJava().length} read by Java`
}

const runs = (Object.keys(patterns) as PatternName[]).flatMap(name =>
  (['classic', 'consumer'] as const).map(async protocol => {
    const outcome = await run(name, protocol).catch(error => {
      process.exitCode = 1
      return `FAILED: ${error}`
    })
    console.log(`${name}, ${protocol}: ${outcome}`)
  }),
)
await Promise.all(runs)
if (java.kill()) await once(java, 'exit')
process.exit()
