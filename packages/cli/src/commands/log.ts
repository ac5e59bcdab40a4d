// klamm log: checks and dumps the data directory of a stopped broker.

import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { ConfigError, StorageError } from '@klamm/base/env'
import type { DirectoryProblem, DirectoryReport, DumpedBatch } from '@klamm/broker'
import { Command } from 'commander'
import { nonNegativeInteger } from '../arguments.ts'
import { Exit } from '../exit-codes.ts'
import type { GlobalOptions } from '../options.ts'
import { exitWith, isHumanReadable, printJson, printRows, write } from '../output.ts'
import { progressOf } from '../progress.ts'

export function logCommand(): Command {
  return new Command('log')
    .description('inspect the data directory of a stopped broker (read-only)')
    .addCommand(check())
    .addCommand(dump())
}

function check(): Command {
  return new Command('check')
    .description('check all data for corruption; exit code 10 if any is found')
    .argument('<directory>', 'the data directory of a broker or of a whole cluster')
    .action(async (directory: string, _options: object, command: Command) => {
      const globals = command.optsWithGlobals<GlobalOptions>()
      const { checkDataDirectory } = await import('@klamm/broker')
      const reports: DirectoryReport[] = []
      for (const path of brokerDirectories(directory)) {
        using progress = progressOf(`reading ${path}`)
        reports.push(await readable(() => checkDataDirectory(path, { onProgress: progress.moved })))
      }
      if (isHumanReadable(globals)) for (const report of reports) printReport(globals, report)
      else printJson(reports)
      if (reports.some(({ problems }) => problems.length > 0)) throw new Exit('unhealthy')
    })
}

function printReport(globals: GlobalOptions, report: DirectoryReport): void {
  const { path, partitions, batches, bytes, problems } = report
  const read = `${partitions} partitions, ${batches} batches, ${bytes} bytes`
  write(`${path}: ${read}: ${problems.length === 0 ? 'no corruption found' : 'CORRUPT'}`)
  if (problems.length === 0) return
  printRows<DirectoryProblem>(globals, problems, [
    { title: 'TOPIC', cell: ({ topic }) => topic },
    { title: 'PARTITION', cell: ({ partition }) => partition },
    { title: 'FROM OFFSET', cell: ({ firstOffset }) => firstOffset },
    { title: 'TO OFFSET', cell: ({ lastOffset }) => lastOffset },
    { title: 'PROBLEM', cell: ({ message }) => message },
  ])
}

interface DumpCommandOptions {
  readonly topic?: string
  readonly partition?: number
  readonly offset?: number
  readonly count?: number
  readonly records?: true
}

function dump(): Command {
  return new Command('dump')
    .description('print the stored record batches of a broker, one per line')
    .argument('<directory>', 'the data directory of the broker')
    .option('-t, --topic <topic>', 'print only the batches of this topic')
    .option(
      '-p, --partition <number>',
      'print only the batches of this partition',
      nonNegativeInteger,
    )
    .option(
      '-o, --offset <number>',
      'start at the batch that contains this offset',
      nonNegativeInteger,
    )
    .option('-n, --count <number>', 'stop after this many batches', nonNegativeInteger)
    .option('-r, --records', 'also print the records')
    .action(async (directory: string, options: DumpCommandOptions, command: Command) => {
      const isText = isHumanReadable(command.optsWithGlobals<GlobalOptions>())
      const { dumpLog } = await import('@klamm/broker')
      let left = options.count ?? Number.POSITIVE_INFINITY
      let [isAny, isDamaged] = [false, false]
      await readable(async () => {
        const wanted = { ...options, withRecords: options.records }
        for await (const batch of dumpLog(brokerDirectory(directory), wanted)) {
          if (left <= 0) break
          left -= 1
          isAny = true
          isDamaged ||= batch.isDamaged
          printBatch(batch, isText)
        }
      })
      if (isDamaged) throw new Exit('unhealthy')
      if (isAny || (options.topic === undefined && options.partition === undefined)) return
      throw exitWith('notFound', 'klamm: no matching batch found')
    })
}

function printBatch(batch: DumpedBatch, isText: boolean): void {
  const records = batch.records?.map(({ offset, timestamp, key, value, headers }) => {
    const named = headers.map(({ key: name, value: header }) => [name, textOf(header)])
    return { offset, timestamp, key: textOf(key), value: textOf(value), headers: named }
  })
  if (!isText) {
    printJson({ ...batch, records })
    return
  }
  const { topic, partition, firstOffset, lastOffset, recordCount, sizeInBytes } = batch
  const what = `${recordCount} records, ${sizeInBytes} bytes, ${batch.compression}${transactionOf(batch)}`
  const when = `timestamp ${batch.maxTimestamp}, epoch ${batch.leaderEpoch}`
  const damage = batch.isDamaged ? ', CORRUPT' : ''
  write(`${topic}-${partition} ${firstOffset}-${lastOffset}: ${what}, ${when}${damage}`)
  if (batch.isControl) return
  for (const { offset, key, value } of records ?? []) write(`  ${offset}\t${key}\t${value}`)
}

function transactionOf({
  isTransactional,
  marker,
  producerId,
  producerEpoch,
}: DumpedBatch): string {
  if (!isTransactional) return ''
  const producer = `producer ${producerId} (epoch ${producerEpoch})`
  if (marker === undefined) return `, in a transaction of ${producer}`
  const outcome = marker.isCommit ? 'COMMIT' : 'ABORT'
  return `, ${outcome} marker of ${producer}, coordinator epoch ${marker.coordinatorEpoch}`
}

function textOf(bytes: Uint8Array | null): string | null {
  return bytes === null ? null : new TextDecoder().decode(bytes)
}

/**
 * If `directory` is the data directory of a cluster, returns the broker directories inside it.
 * Otherwise returns only `directory` itself.
 */
function brokerDirectories(directory: string): readonly string[] {
  const isCluster = ['cluster.json', 'restore.json'].some(name => existsSync(join(directory, name)))
  if (!isCluster) return [directory]
  const names = readdirSync(directory).filter(name => /^broker-\d+$/.test(name))
  return names.sort().map(name => join(directory, name))
}

function brokerDirectory(directory: string): string {
  const [first = directory, ...others] = brokerDirectories(directory)
  if (others.length === 0) return first
  throw new ConfigError(
    `${directory} contains several brokers; specify the directory of one, such as ${first}`,
  )
}

async function readable<T>(read: () => Promise<T>): Promise<T> {
  try {
    return await read()
  } catch (error) {
    if (!(error instanceof StorageError)) throw error
    throw exitWith(error.code === 'foreign' ? 'notFound' : 'failed', `klamm: ${error.message}`)
  }
}
