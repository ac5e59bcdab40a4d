// npm run suite -- chaos:deploys: deploys of a service that has a backlog and is under queue load,
// with real processes. No acknowledged job may be lost.

import { join } from 'node:path'
import { execute, keptDirectory, removeDirectory } from '@klamm/base/fixture'
import { Argument, Command, InvalidArgumentError } from 'commander'
import { freePorts } from '../../integration/free-ports.ts'
import { maxInstances, Platform } from './platform.ts'
import { deployReadme, readmeVariants } from './readme/deploy.ts'
import { builders, buildPlain } from './recipe/builds.ts'
import {
  deployLimited,
  deployRecipe,
  deployWithoutWorkers,
  stopWithVisitor,
} from './recipe/deploy.ts'
import { scenarios } from './scenarios.ts'

/** Each runs in an empty directory, and resolves with a summary. */
const runs = new Map<string, (directory: string) => Promise<string>>()
for (const [name, run] of Object.entries(scenarios))
  runs.set(name, directory => check(run, directory))
for (const [name, variant] of Object.entries(readmeVariants))
  runs.set(name, directory => deployReadme(variant, directory))
for (const [name, builder] of Object.entries(builders))
  runs.set(name, directory => deployRecipe(builder, directory))
runs.set('without-workers', deployWithoutWorkers)
runs.set('socket-io', stopWithVisitor)
runs.set('compose', async directory => {
  const { cwd } = await buildPlain(join(directory, 'project'))
  const program = join(import.meta.dirname, 'recipe/compose-main.ts')
  return (await execute(process.execPath, [program, directory, cwd])).stdout.trim()
})

const command = new Command('chaos:deploys')
  .description('deploys a service in several ways, under queue load, and checks every job')
  .addArgument(new Argument('[scenarios...]', 'default: all').choices([...runs.keys()]))
  .option('--stored <size>', 'the size of the waiting jobs, in MiB or GiB', parseSize, 2 ** 30)
  .option('--cpu <cores>', 'only deploy the recipe, with this limit per instance', parseCores)
  .parse()
const { stored: storedBytes, cpu } = command.opts<{ stored: number; cpu?: number }>()
if (cpu !== undefined) {
  if (command.args.length > 0) command.error('--cpu takes no scenarios')
  runs.clear()
  runs.set(`${cpu} cores`, directory => deployLimited(cpu, directory))
}

// Exit in the usual way, which ends the instances. They are not in this process group.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))

for (const [name, run] of runs) {
  if (command.args.length > 0 && !command.args.includes(name)) continue
  process.stdout.write(`${name}\n`)
  const directory = keptDirectory('deploys')
  try {
    process.stdout.write(`  ${await run(directory)}\n`)
    removeDirectory(directory)
  } catch (error) {
    process.stdout.write(`  FAILED: ${error}\n  the logs are in ${directory}\n`)
    process.exitCode = 1
  }
}

async function check(
  run: (platform: Platform) => Promise<void>,
  directory: string,
): Promise<string> {
  const firstPort = await freePorts(maxInstances)
  await using platform = new Platform({ directory, firstPort, storedBytes })
  await run(platform)
  return await platform.checkJobs()
}

function parseCores(text: string): number {
  if (!(Number(text) > 0)) throw new InvalidArgumentError('must be a number such as 0.25')
  return Number(text)
}

function parseSize(text: string): number {
  const [, count, unit] = /^(\d+)(MiB|GiB)$/.exec(text) ?? []
  if (count === undefined) throw new InvalidArgumentError('must be a size such as 64MiB or 1GiB')
  return Number(count) * 2 ** (unit === 'MiB' ? 20 : 30)
}
