// `npm run suite -- interop:apps` runs Kafka Streams, Kafka Connect and MirrorMaker 2 on three
// Klamm brokers while brokers and the applications are killed. It needs a JDK, and Maven to
// download the jars.

import { join } from 'node:path'
import { keptDirectory, removeDirectory } from '@klamm/base/fixture'
import { startCluster } from '@klamm/cluster'
import { Command, Option } from 'commander'
import { Site } from '../site.ts'
import { connect } from './connect.ts'
import { fetchJars, Jvms } from './jvm.ts'
import { mirror } from './mirror.ts'
import { streams } from './streams.ts'
import type { Trial } from './trial.ts'
import { windows } from './windows.ts'

interface Options {
  readonly app: readonly ('streams' | 'windows' | 'connect' | 'mirror')[]
  readonly source?: string
  readonly bootstrap?: string
  readonly libs?: string
}

const program = new Command('interop:apps')
  .description('runs Kafka Streams, Kafka Connect and MirrorMaker 2 while brokers are killed')
  .addOption(
    new Option('--app <names...>', 'the applications to run; mirror needs --source')
      .choices(['streams', 'windows', 'connect', 'mirror'])
      .default(['streams', 'windows', 'connect']),
  )
  .option('--source <servers>', 'the cluster that MirrorMaker copies from')
  .option('--bootstrap <servers>', 'use this cluster instead of starting one; no broker is killed')
  .option('--libs <directory>', "use these jars, such as a Kafka distribution's, instead of Maven")
  .parse()
const options = program.opts<Options>()
if (options.app.includes('mirror') && options.source === undefined) {
  program.error('--app mirror needs --source, the bootstrap servers of the cluster to copy from')
}

// Call process.exit(), because the default signal handling would skip the exit hooks that kill the
// JVMs.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))

const directory = keptDirectory('apps')
try {
  await runAll(options.libs ?? (await fetchJars(options.app.includes('mirror'))))
  removeDirectory(directory)
} catch (error) {
  console.error(error)
  console.error(`FAILED; the logs are in ${directory}`)
  process.exit(1)
}

async function runAll(libs: string): Promise<void> {
  await using cluster = options.bootstrap === undefined ? await startOwnCluster() : undefined
  await cluster?.ready()
  await using site = new Site(cluster?.bootstrapServers ?? `${options.bootstrap}`.split(','))
  for (const name of options.app) {
    const log = (line: string): void => console.log(`${name}: ${line}`)
    await using jvms = new Jvms(libs, directory)
    const trial: Trial = { site, jvms, cluster, log }
    log(`ok, ${await { streams, windows, connect, mirror: mirrorFromSource }[name](trial)}`)
  }
  if (cluster === undefined) await site.cleanUp()
}

async function mirrorFromSource(trial: Trial): Promise<string> {
  await using source = new Site(`${options.source}`.split(','))
  try {
    return await mirror(trial, source)
  } finally {
    await source.cleanUp()
  }
}

function startOwnCluster() {
  return startCluster({
    mode: 'process',
    dataDirectory: join(directory, 'cluster'),
    logLevel: 'error',
    config: { 'offsets.topic.num.partitions': 3, 'transaction.state.log.num.partitions': 3 },
  })
}
