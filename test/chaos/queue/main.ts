// npm run suite -- chaos:queue: job queues with real processes, sockets and disks. See
// docs/internals/test-suites.md.

import { keptDirectory, removeDirectory } from '@klamm/base/fixture'
import { Command, InvalidArgumentError, Option } from 'commander'
import {
  type ClientName,
  clientNames,
  workerProgram,
} from '../../integration/interop/share-workers/programs.ts'
import { clients } from './clients.ts'
import { flows } from './flows.ts'
import { kills, takeover } from './kills.ts'
import { disk, passing } from './volume.ts'

const scenarios = { kills, flows, takeover, clients, passing, disk }

interface Options {
  readonly scenario: readonly (keyof typeof scenarios)[]
  readonly client: readonly ClientName[]
  readonly brokers: number
  readonly rounds: number
  readonly libs?: string
}

const options = new Command('chaos:queue')
  .description('tests job queues while workers and brokers are killed, and with many jobs')
  .addOption(
    new Option('--scenario <names...>', 'the scenarios to run')
      .choices(Object.keys(scenarios))
      .default(Object.keys(scenarios)),
  )
  .addOption(
    new Option(
      '--client <names...>',
      "the client libraries that run workers in `kills` and `clients`, in addition to Klamm's",
    )
      .choices(clientNames)
      .default(['java']),
  )
  .option(
    '--brokers <count>',
    'the number of brokers in `kills`, `flows`, `takeover` and `passing`',
    count,
    3,
  )
  .option('--rounds <count>', 'how many times a worker is killed', count, 6)
  .option('--libs <directory>', "use these jars, such as a Kafka distribution's, instead of Maven")
  .parse()
  .opts<Options>()

function count(text: string): number {
  if (/^[1-9]\d{0,2}$/.test(text)) return Number(text)
  throw new InvalidArgumentError('must be a number from 1 to 999')
}

// Call process.exit(), whose exit handler kills the workers. Dying from the signal would not.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))

const own = await workerProgram('klamm')
const needsOthers = options.scenario.some(name => name === 'kills' || name === 'clients')
const names = needsOthers ? options.client : []
const others = await Promise.all(
  names.filter(client => client !== 'klamm').map(client => workerProgram(client, options.libs)),
)
for (const name of options.scenario) {
  const directory = keptDirectory('queue')
  const log = (line: string): void => console.log(`${name}: ${line}`)
  try {
    log(`ok, ${await scenarios[name]({ ...options, directory, own, others, log })}`)
    removeDirectory(directory)
  } catch (error) {
    console.error(error)
    log(`FAILED; data and log files are in ${directory}`)
    process.exitCode = 1
  }
}
