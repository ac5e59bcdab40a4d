// klamm provision: creates and manages a cluster that runs in the background, from a declarative
// file.

import { homedir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { ConfigError } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { Operation, ProvisionedCluster, ProvisionSpec } from '@klamm/provision'
import { Command, Option } from 'commander'
import { duration, nonNegativeInteger } from '../arguments.ts'
import { parseConfigFile } from '../config-file.ts'
import type { GlobalOptions } from '../options.ts'
import {
  exitWith,
  isHumanReadable,
  printFields,
  printJson,
  printRows,
  printStatus,
  reportLines,
  write,
} from '../output.ts'

interface ProvisionOptions extends GlobalOptions {
  readonly file: string
  readonly home: string
}

/** Interval between polls of an operation's progress, in ms. */
const pollMs = 250

export function provisionCommand(): Command {
  return new Command('provision')
    .description('create and manage a cluster from a YAML file; see docs/run/provisioning.md')
    .addCommand(plan())
    .addCommand(apply())
    .addCommand(status())
    .addCommand(cut())
    .addCommand(stop())
    .addCommand(exported())
    .addCommand(destroy())
}

function subcommand(name: string): Command {
  return new Command(name)
    .option('-f, --file <file>', 'the cluster spec', 'cluster.yaml')
    .addOption(
      new Option('--home <directory>', 'the directory that stores provisioned clusters')
        .env('KLAMM_HOME')
        .default(join(homedir(), '.klamm'), '~/.klamm'),
    )
}

function plan(): Command {
  return subcommand('plan')
    .description('show the steps that apply would run')
    .action(async (_options: object, command: Command) => {
      const { options, spec, cluster } = await commandInputs(command)
      printSteps(options, await cluster.plan(spec))
      await warnOfConfigs(spec)
    })
}

function apply(): Command {
  return subcommand('apply')
    .description('create or update the cluster to match the file, and leave it running')
    .action(async (_options: object, command: Command) => {
      const { options, spec, cluster } = await commandInputs(command)
      const showsProgress = isHumanReadable(options)
      const operation = await runWithProgress(cluster, () => cluster.apply(spec), showsProgress)
      await warnOfConfigs(spec)
      if (operation === undefined && showsProgress)
        printStatus('no changes: the cluster is up to date')
      const now = await cluster.status()
      const { brokers, schemaRegistryUrls } = now ?? {}
      if (!showsProgress) return printJson({ operation, brokers, schemaRegistryUrls })
      write(`bootstrap servers ${serversOf(brokers ?? [])}`)
      if (schemaRegistryUrls !== undefined) write(`schema registry ${schemaRegistryUrls.join()}`)
    })
}

function status(): Command {
  return subcommand('status')
    .description('show the state of the cluster, its brokers and its last operations')
    .option('--operation <id>', 'show the steps of this operation instead', nonNegativeInteger)
    .action(async ({ operation }: { readonly operation?: number }, command: Command) => {
      const { options, cluster } = await commandInputs(command)
      const { spec: _, ...found } = await existing(cluster)
      if (operation !== undefined) {
        printOperation(options, found.operations, operation)
        return
      }
      if (!isHumanReadable(options)) {
        printJson(found)
        return
      }
      const { state, version } = found
      const registry = found.schemaRegistryUrls && { registry: found.schemaRegistryUrls.join() }
      printFields(options, { state, version, bootstrap: serversOf(found.brokers), ...registry })
      printRows(options, found.brokers, [
        { title: 'BROKER', cell: ({ brokerId }) => brokerId },
        { title: 'ZONE', cell: ({ zone }) => zone },
        { title: 'ADDRESS', cell: ({ host }) => host },
      ])
      printRows(options, found.operations.slice(-10), [
        { title: 'OPERATION', cell: ({ id }) => id },
        { title: 'KIND', cell: ({ kind }) => kind },
        { title: 'STATE', cell: ({ state }) => state },
        { title: 'STARTED', cell: ({ startedMs }) => timeOf(startedMs) },
        { title: 'SECONDS', cell: secondsOf },
        { title: 'ERROR', cell: ({ error }) => shortened(error) },
      ])
    })
}

function cut(): Command {
  return subcommand('cut')
    .description('isolate a zone temporarily, to test how clients handle a zone outage')
    .argument('<zone>')
    .addOption(
      new Option('--for <time>', 'the duration, such as 30s')
        .default(30_000, '30s')
        .argParser(duration),
    )
    .action(async (zone: string, { for: timeMs }: { readonly for: number }, command: Command) => {
      const { options, cluster } = await commandInputs(command)
      await runWithProgress(cluster, () => cluster.cutZone(zone, timeMs), isHumanReadable(options))
    })
}

function stop(): Command {
  return subcommand('stop')
    .description('stop the brokers and keep their data; apply starts them again')
    .action(async (_options: object, command: Command) => {
      const { spec, cluster } = await commandInputs(command)
      await existing(cluster)
      await cluster.stop()
      printStatus(`${spec.name} is stopped`)
    })
}

function exported(): Command {
  return subcommand('export')
    .description('print the last applied spec as YAML, without passwords')
    .action(async (_options: object, command: Command) => {
      const { cluster } = await commandInputs(command)
      const { textOfProvision } = await import('@klamm/provision')
      const { spec = {} } = await existing(cluster)
      write(...textOfProvision(spec).split('\n'))
    })
}

function destroy(): Command {
  return subcommand('destroy')
    .description('delete the cluster and all its data')
    .requiredOption('--yes', 'confirm the deletion, which cannot be undone')
    .action(async (_options: object, command: Command) => {
      const { spec, cluster } = await commandInputs(command)
      await existing(cluster)
      await cluster.destroy()
      printStatus(`${spec.name} is deleted`)
    })
}

/** The options, the parsed spec and the cluster that the command line refers to. */
async function commandInputs(command: Command) {
  const options = command.optsWithGlobals<ProvisionOptions>()
  const { parseProvision, ProvisionedCluster } = await import('@klamm/provision')
  const directory = dirname(options.file)
  const spec = withKeysPath(
    withPaths(parseConfigFile(options.file, parseProvision), directory),
    directory,
  )
  const cluster = new ProvisionedCluster(resolve(options.home), `${spec.name ?? ''}`)
  return { options, spec, cluster }
}

/**
 * Resolves the paths of the TLS files against the directory of the spec file. The spec has not been
 * validated at this point.
 */
function withPaths(spec: ProvisionSpec, directory: string): ProvisionSpec {
  const tls = spec.access?.tls
  if (spec.access === undefined || typeof tls?.keystore !== 'string') return spec
  const keystore = resolve(directory, tls.keystore)
  const truststore = typeof tls.truststore === 'string' && {
    truststore: resolve(directory, tls.truststore),
  }
  return { ...spec, access: { ...spec.access, tls: { ...tls, keystore, ...truststore } } }
}

/** Resolves the path of the IAM keys file against the spec's directory. */
function withKeysPath(spec: ProvisionSpec, directory: string): ProvisionSpec {
  const iam = spec.access?.iam
  if (spec.access === undefined || typeof iam?.keys !== 'string') return spec
  return {
    ...spec,
    access: { ...spec.access, iam: { ...iam, keys: resolve(directory, iam.keys) } },
  }
}

async function warnOfConfigs(spec: ProvisionSpec): Promise<void> {
  const { configWarnings } = await import('@klamm/provision')
  for (const warning of configWarnings(spec)) printStatus(`warning: ${warning}`)
  const keys = spec.access?.iam?.keys
  if (keys === undefined) return
  // The brokers warn too, but only in their log files.
  const { openKeysFile } = await import('@klamm/node/iam')
  try {
    openKeysFile(keys, { info() {}, warn: warning => printStatus(`warning: ${warning}`) })
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    printStatus(`warning: ${error.message}`)
  }
}

async function existing(cluster: ProvisionedCluster) {
  const found = await cluster.status()
  if (found !== undefined) return found
  throw exitWith('notFound', 'the cluster does not exist; create it with `klamm provision apply`')
}

/**
 * Calls `begin`, which runs a provisioning operation, and prints each step of that operation when
 * the step starts.
 */
async function runWithProgress<T>(
  cluster: ProvisionedCluster,
  begin: () => Promise<T>,
  showsProgress: boolean,
): Promise<T> {
  // An earlier command may have left an operation running, and its steps should be printed too. So
  // skip only the operations that have already finished.
  const over = ((await cluster.status())?.operations ?? []).filter(each => each.state !== 'running')
  const known = new Set(over.map(({ id }) => id))
  const work = begin()
  const ended = work.then(
    () => true,
    () => true,
  )
  const told = new Set<string>()
  for (let isOver = false; !isOver && showsProgress;) {
    isOver = await Promise.race([ended, nodeClock.sleep(pollMs).then(() => false)])
    const { operations = [] } = (await cluster.status()) ?? {}
    for (const { id, steps } of operations) {
      if (known.has(id)) continue
      for (const [i, { what, state }] of steps.entries()) {
        if (state === 'waiting' || told.has(`${id}/${i}`)) continue
        told.add(`${id}/${i}`)
        printStatus(`${i + 1}/${steps.length} ${what}`)
      }
    }
  }
  return await work
}

function printOperation(
  options: GlobalOptions,
  operations: readonly Operation[],
  id: number,
): void {
  const operation = operations.find(each => each.id === id)
  const missing = `operation ${id} was not found; \`klamm provision status\` lists the recent ones`
  if (operation === undefined) throw exitWith('notFound', missing)
  if (!isHumanReadable(options)) {
    printJson(operation)
    return
  }
  printRows(options, operation.steps, [
    { title: 'STEP', cell: ({ what }) => what },
    { title: 'STATE', cell: ({ state }) => state },
    { title: 'STARTED', cell: ({ startedMs }) => timeOf(startedMs) },
    { title: 'SECONDS', cell: secondsOf },
  ])
  if (operation.error !== undefined) write(...reportLines(operation.error))
}

function printSteps(options: GlobalOptions, steps: readonly string[]): void {
  if (!isHumanReadable(options)) printJson(steps)
  else if (steps.length === 0) printStatus('no changes: the cluster is up to date')
  else for (const step of steps) write(step)
}

function serversOf(brokers: readonly { readonly host: string; readonly port: number }[]): string {
  return brokers.map(({ host, port }) => `${host}:${port}`).join(',')
}

/** Truncates an error for the table; `--operation` prints it in full. */
function shortened(text: string | undefined): string | undefined {
  return text !== undefined && text.length > 60 ? `${text.slice(0, 59)}…` : text
}

const timeFormat = new Intl.DateTimeFormat('sv-SE', { dateStyle: 'short', timeStyle: 'medium' })

function timeOf(ms: number | undefined): string | undefined {
  return ms === undefined ? undefined : timeFormat.format(ms)
}

function secondsOf({
  startedMs,
  endedMs,
}: Pick<Operation, 'startedMs' | 'endedMs'>): string | undefined {
  if (startedMs === undefined || endedMs === undefined) return undefined
  return ((endedMs - startedMs) / 1_000).toFixed(1)
}
