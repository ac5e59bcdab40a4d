// `npm run suite -- interop:diff` runs the same scenarios on Apache Kafka and on Klamm, and prints
// where their answers differ.

import { temporaryDirectory } from '@klamm/base/fixture'
import { KafkaError } from '@klamm/client'
import { Command, Option } from 'commander'
import { Site } from '../site.ts'
import {
  type Answers,
  answersOf,
  type Difference,
  differencesOf,
  protocolScenarios,
  record,
  recordedAnswers,
} from './compare.ts'
import { brokerCount, requiredConfig, startOwnCluster } from './own-cluster.ts'
import type { Scenarios } from './probe.ts'
import { programScenarios } from './programs.ts'

interface Options {
  readonly bootstrap?: string
  readonly libs?: string
  readonly only: readonly string[]
  readonly record?: true
  readonly intended?: true
}

const program = new Command('interop:diff')
  .description('runs the same scenarios on Apache Kafka and on Klamm, and prints the differences')
  .option('--bootstrap <servers>', "Kafka's address; without it, its recorded answers are used")
  .option('--libs <directory>', "the jars of Kafka's Java client, instead of Maven's")
  .addOption(
    new Option('--only <words...>', 'the scenarios with one of these in their name').default(['']),
  )
  .option('--record', "save Kafka's answers; needs --bootstrap")
  .option('--intended', 'also print the intended differences')
  .parse()
process.exit(await main(program.opts<Options>()))

async function main(options: Options): Promise<number> {
  const { bootstrap, libs, only, intended } = options
  const all = Object.entries({ ...protocolScenarios, ...programScenarios(libs) })
  const chosen = all.filter(([name]) => only.some(word => name.includes(word)))
  if (chosen.length === 0) refuse(`no such scenario; there are: ${all.map(([name]) => name)}`)
  if (options.record && bootstrap === undefined) refuse('--record needs --bootstrap')
  const scenarios = Object.fromEntries(chosen)
  const kafka = bootstrap === undefined ? recordedAnswers() : await askKafka(bootstrap, scenarios)
  if (options.record) record(kafka)
  const directory = temporaryDirectory()
  await using cluster = await startOwnCluster(directory)
  await using site = new Site(cluster.bootstrapServers)
  const klamm = await answersOf(site, scenarios)
  const differences = differencesOf(kafka, klamm)
  const unintended = differences.filter(({ reason }) => reason === undefined)
  for (const difference of intended ? differences : unintended) print(difference)
  const count = Object.values(klamm).flatMap(Object.keys).length
  const known = differences.length - unintended.length
  console.log(`${count} answers; differences: ${unintended.length} new, ${known} intended`)
  return unintended.length === 0 ? 0 : 1
}

async function askKafka(bootstrap: string, scenarios: Scenarios): Promise<Answers> {
  await using site = new Site(bootstrap.split(','))
  const { brokers } = await site.admin.describeCluster({ timeoutMs: 15_000 }).catch(error => {
    if (!KafkaError.is(error)) throw error
    return refuse(`cannot connect to Kafka at ${bootstrap}: ${error.message}`)
  })
  if (brokers.length !== brokerCount) {
    refuse(`Kafka must have ${brokerCount} brokers, but has ${brokers.length}`)
  }
  for (const [name, value] of Object.entries(requiredConfig)) {
    const actual = await site.brokerConfig(name)
    if (actual !== value) refuse(`Kafka must have ${name}=${value}, but has ${actual}`)
  }
  const answers = await answersOf(site, scenarios)
  await site.cleanUp()
  return answers
}

function refuse(message: string): never {
  return program.error(message, { exitCode: 2 })
}

function print({ what, kafka, klamm, reason }: Difference): void {
  console.log(`${what}\n  Kafka: ${kafka}\n  Klamm: ${klamm}`)
  if (reason !== undefined) console.log(`  intended: ${reason}`)
}
