// npm run suite -- chaos: injects real faults into real broker processes under full load. Prints
// the gaps between acknowledgements, and whether the history that the clients recorded is
// consistent.

import { resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { inspect } from 'node:util'
import { type Random, seededRandom, textTable } from '@klamm/base'
import { keptDirectory, removeDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { Command, InvalidArgumentError, Option } from 'commander'
import { compareReplicas } from '../integration/compare-replicas.ts'
import { BrokerProcesses } from './broker-processes.ts'
import type { Fault } from './fault.ts'
import { faults } from './faults.ts'
import type { Gaps } from './gaps.ts'
import { Load } from './load.ts'
import { type Machine, prepareMachine, skipReasons } from './machine.ts'

interface Options {
  readonly minutes?: number
  readonly rounds: number
  readonly seed: number
  readonly fault: readonly string[]
  readonly network?: 'wires' | 'proxies'
  readonly pauseSeconds: number
  readonly partitions: number
  readonly sendPauseMs: number
  readonly klamm?: string
}

interface Outcome extends Gaps {
  readonly fault: string
  readonly victim: string
}

const brokerIds = [1, 2, 3]
/** The maximum pause between two faults. The actual pause depends on the seed. */
const maxIdleMs = 2_000

const program = new Command('chaos')
  .description('injects faults into a real cluster under load, and checks its guarantees')
  .option(
    '--minutes <count>',
    'inject faults for this long, ignoring --rounds; 0 injects a single fault',
    parseCount,
  )
  .option(
    '--rounds <count>',
    'how many times to inject each fault into each target: the controller, and the busiest leader',
    parseCount,
    1,
  )
  .option(
    '--seed <number>',
    'the random seed, which determines the order of the faults',
    parseCount,
    Date.now() % 1_000_000,
  )
  .addOption(
    new Option(
      '--fault <names...>',
      `the faults to inject. ${faults.map(each => `${each.name}: ${each.description}`).join('; ')}`,
    )
      .choices(faults.map(({ name }) => name))
      .default(
        faults.map(({ name }) => name),
        'all',
      ),
  )
  .addOption(
    new Option(
      '--network <kind>',
      'how brokers are connected: by veth pairs between network namespaces (wires), or through ' +
        'TCP proxies (proxies); the default is wires if this machine supports it',
    ).choices(['wires', 'proxies']),
  )
  .option(
    '--pause-seconds <seconds>',
    'the duration of a pause, a network fault, a full or slow disk, or clock skew',
    parseCount,
    30,
  )
  .option('--partitions <count>', 'the number of partitions of the main test topic', parseCount, 12)
  .option(
    '--send-pause-ms <ms>',
    'how long producers wait after each send; 0 is full load',
    parseCount,
    0,
  )
  .option('--klamm <file>', 'run the brokers from this klamm.js, not from source', f => resolve(f))
  .parse()
// Exit explicitly, because after a failure clients may still be waiting for stopped brokers.
process.exit(await main(program.opts<Options>()))

function parseCount(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text)
  throw new InvalidArgumentError('must be an integer from 0 to 999999999')
}

async function main(options: Options): Promise<number> {
  print(`SEED=${options.seed}`)
  const directory = keptDirectory('chaos')
  const machine = prepareMachine(directory, brokerIds, options.network)
  const chosen = supportedFaults(machine, options.fault)
  const hosts = machine.hosts.map(host => ({ ...host, command: options.klamm }))
  const brokers = await BrokerProcesses.start(directory, hosts, machine.network)
  const violations: string[] = []
  try {
    const { bootstrapServers } = brokers
    const { partitions: partitionCount, seed, sendPauseMs } = options
    const load = new Load({ bootstrapServers, partitionCount, directory, seed, sendPauseMs })
    await load.start()
    const outcomes = await injectAll(brokers, load, chosen, options)
    await load.stop()
    print(`\n${summary(outcomes)}\n`)
    const findings = await load.check()
    violations.push(...findings.violations)
    const { recordCount, eventCount } = findings
    const compactedTopicIds = await load.compactedTopicIds()
    print(
      `${load.ackedCount} records acknowledged, ${recordCount} stored, ${eventCount} history events`,
    )
    print(`${load.transactionCount} transactions committed`)
    for (const id of brokers.brokerIds) {
      const end = await brokers.stop(id, 'SIGTERM')
      if (end !== '0')
        violations.push(`graceful shutdown of broker ${id} failed: it exited with ${end}`)
    }
    await compareReplicas(directory, brokers.brokerIds, compactedTopicIds)
  } catch (error) {
    violations.push(inspect(error))
  } finally {
    await brokers[Symbol.asyncDispose]()
  }
  for (const violation of violations) print(violation)
  if (violations.length > 0) {
    print(`FAILED; data and log files are in ${directory}`)
    return 1
  }
  for (const { disk } of machine.hosts) disk?.[Symbol.dispose]()
  removeDirectory(directory)
  print('ok: the client history is consistent, and all replicas match')
  return 0
}

/** Returns the named faults that this machine supports, and prints why the others are skipped. */
function supportedFaults({ capabilities }: Machine, names: readonly string[]): Fault[] {
  return faults.filter(({ name, needs }) => {
    if (!names.includes(name)) return false
    if (needs === undefined || capabilities.has(needs)) return true
    print(`skipping fault ${name}: ${skipReasons[needs]}`)
    return false
  })
}

async function injectAll(
  brokers: BrokerProcesses,
  load: Load,
  chosen: readonly Fault[],
  { minutes, rounds, seed, pauseSeconds }: Options,
): Promise<Outcome[]> {
  const random = seededRandom(seed)
  const victims = {
    'busiest leader': async () => (await load.leaders())[0] ?? 1,
    controller: () => load.controller(),
  }
  const endMs = performance.now() + (minutes ?? Number.POSITIVE_INFINITY) * 60_000
  const plan = chosen.flatMap(fault => Object.entries(victims).map(each => ({ fault, each })))
  const outcomes: Outcome[] = []
  if (plan.length === 0) return outcomes
  const pauseMs = pauseSeconds * 1_000
  for (let round = 1; minutes !== undefined || round <= rounds; round++) {
    for (const { fault, each } of shuffled(plan, random)) {
      if (outcomes.length > 0 && performance.now() > endMs) return outcomes
      const [victim, find] = each
      await allInSync(brokers, load)
      await sleep(random.below(maxIdleMs))
      const brokerId = await find()
      const gaps = await load.measureGaps(async () => {
        await fault.inject({
          brokers,
          brokerId,
          kafka: new Kafka({ brokers: brokers.bootstrapServers, clientId: 'work' }),
          random,
          waitForAcks: () => load.waitForAcks(),
          sleep: ms => sleep(ms),
          pauseMs,
        })
        await allInSync(brokers, load)
      })
      outcomes.push({ ...gaps, fault: fault.name, victim })
      print(
        `round ${round}: ${fault.name} on broker ${brokerId} (${victim}): longest gap between ` +
          `acks ${seconds(gaps.worstMs)} s, ${load.ackedCount} records so far`,
      )
    }
  }
  return outcomes
}

/** Waits until all replicas are in sync. Rejects if a broker exits unexpectedly. */
async function allInSync(brokers: BrokerProcesses, load: Load): Promise<void> {
  const end = brokers
    .firstExit()
    .then(how => Promise.reject(new Error(`unexpected exit of ${how}`)))
  await Promise.race([load.waitForFullIsr(), end])
}

function shuffled<T>(items: readonly T[], random: Random): T[] {
  const left = [...items]
  return items.flatMap(() => left.splice(random.below(left.length), 1))
}

/** One line per fault and victim. */
function summary(outcomes: readonly Outcome[]): string {
  const groups = Map.groupBy(outcomes, ({ fault, victim }) => `${fault}: ${victim}`)
  const median = (values: readonly number[]): string =>
    seconds(values.toSorted((a, b) => a - b)[values.length >> 1] ?? 0)
  const rows = [...groups].map(([name, group]) => [
    name,
    group.length,
    median(group.map(({ worstMs }) => worstMs)),
    seconds(Math.max(...group.map(({ worstMs }) => worstMs))),
    median(group.map(({ medianMs }) => medianMs)),
    median(group.map(({ allMs }) => allMs)),
  ])
  const header = [
    'longest ack gap, s (median of runs)',
    'runs',
    'worst partition',
    'worst (max)',
    'median partition',
    'all partitions',
  ]
  return textTable(rows, header)
}

function seconds(ms: number): string {
  return (ms / 1_000).toFixed(2)
}

function print(line: string): void {
  process.stdout.write(`${line}\n`)
}
