// npm run suite -- interop:aws: Kafka's Java tools with AWS's IAM library, the AWS CLI and
// OpenTofu, each against `klamm msk serve`. Exits with 1 if a tool fails, and with 2 if one is
// missing.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { Kafka as Msk } from '@aws-sdk/client-kafka'
import { spawn } from '@klamm/base/fixture'
import { Command, Option } from 'commander'
import { type AwsGuard, credentials, guardAws, region } from '../guard.ts'
import { awsCli } from './aws-cli.ts'
import { javaTools } from './java-tools.ts'
import { openTofu } from './opentofu.ts'
import type { Scenario } from './scenario.ts'

interface Options {
  readonly tool: readonly ('java' | 'cli' | 'opentofu')[]
  readonly aws: string
  readonly opentofu: string
  readonly brokerPort: string
}

const cache = fileURLToPath(new URL('../../../../.cache/', import.meta.url))
const klammMain = fileURLToPath(new URL('../../../../packages/cli/src/main.ts', import.meta.url))
const tools = ['java', 'cli', 'opentofu']

const options = new Command('interop:aws')
  .description("runs Kafka's Java tools with IAM, the AWS CLI and OpenTofu against klamm msk serve")
  .addOption(new Option('--tool <names...>', 'the tools to run').choices(tools).default(tools))
  .option('--aws <program>', 'the AWS CLI', 'aws')
  .addOption(
    new Option(
      '--opentofu <directory>',
      'a conda environment with OpenTofu and its aws and random providers; created if it does not exist',
    ).default(join(cache, 'interop-opentofu'), '.cache/interop-opentofu'),
  )
  .option('--broker-port <port>', 'the first port of the brokers', '20000')
  .parse()
  .opts<Options>()

const prepare = {
  java: javaTools,
  cli: () => awsCli(options.aws),
  opentofu: () => openTofu(options.opentofu),
}

// Downloads come first, because the guard blocks network access.
const scenarios = new Map<string, Scenario>()
const missing: string[] = []
for (const name of options.tool) {
  const found = await prepare[name]().catch((error: unknown) => `the installation failed: ${error}`)
  if (typeof found === 'string') missing.push(`${name}: MISSING: ${found}`)
  else scenarios.set(name, found)
}

const interrupted = new AbortController()
for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => interrupted.abort())
let hasFailed = false
for (const [name, scenario] of scenarios) {
  if (interrupted.signal.aborted) break
  try {
    await runAlone(scenario, line => console.log(`${name}: ${line}`))
    console.log(`${name}: passed`)
  } catch (error) {
    console.error(`${name}: FAILED:`, error)
    hasFailed = true
  }
}
for (const line of missing) console.error(line)
if (hasFailed || interrupted.signal.aborted) process.exitCode = 1
else if (missing.length > 0) process.exitCode = 2

/** Runs the scenario with its own guard and its own `klamm msk serve` process. */
async function runAlone(scenario: Scenario, log: (line: string) => void): Promise<void> {
  await using aws = await guardAws()
  const server = spawnServer(aws)
  const exited = once(server, 'exit')
  try {
    const { endpoint, caFile } = await readiness(server)
    const msk = new Msk({ endpoint, region, credentials })
    await scenario({ aws, endpoint, caFile, msk, log, signal: interrupted.signal })
  } finally {
    server.kill('SIGTERM')
    await exited
  }
}

function spawnServer({ directory, keysFile, env }: AwsGuard): ChildProcess {
  const ports = ['--port', '0', '--broker-port', options.brokerPort]
  const files = ['--home', join(directory, 'msk'), '--keys', keysFile]
  const args = [klammMain, 'msk', 'serve', ...ports, ...files]
  // Use a separate process group, so that on Ctrl-C the server receives only one signal and can
  // stop its brokers.
  return spawn(process.execPath, args, {
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
    detached: true,
  })
}

async function readiness({ stdout }: ChildProcess) {
  let caFile = ''
  for await (const line of stdout === null ? [] : createInterface(stdout)) {
    caFile = /^CA certificate: (.+)/.exec(line)?.[1] ?? caFile
    const endpoint = /^ready: endpoint (.+)/.exec(line)?.[1]
    if (endpoint !== undefined) return { endpoint, caFile }
  }
  throw new Error('klamm msk serve exited before it was ready')
}
