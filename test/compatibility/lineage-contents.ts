// A cluster with `join` and `restoreIfEmpty` (0.8.0 and later) that has restored itself and was
// then recovered from one disk, so its lease has a `lineage` and `recovered`. Run as a program, it
// fills a directory, prints the contents, and kills itself.

import { execFileSync } from 'node:child_process'
import { globSync, readFileSync, rmSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import type { Kafka } from '@klamm/client'
import { eventually } from '../integration/eventually.ts'
import { backupUrl } from './backup-contents.ts'
import { recordsOf } from './contents.ts'
import { instanceNames, type Service, startService } from './service-contents.ts'

const cli = join(import.meta.dirname, '../../packages/cli/src/main.ts')

/** Its disks are in the folder `disks` of the directory, beside the backup. */
export function startLeased(directory: string, disks: string): Promise<Service> {
  const backup = { url: backupUrl(directory), restoreIfEmpty: true, leaseMs: 5_000 }
  return startService(join(directory, disks), { backup, schemaRegistry: undefined })
}

export function lineageOn(directory: string, disks: string): string {
  const file = join(directory, disks, instanceNames[0], 'generation.json')
  return JSON.parse(readFileSync(file, 'utf8').split('\n')[0] ?? '').lineage
}

export async function appendRun(kafka: Kafka, value: string): Promise<void> {
  await using producer = kafka.producer()
  await producer.send({ topic: 'runs', messages: [{ partition: 0, value }] })
}

export async function leasedContents({ brokers: [broker] }: Service): Promise<object> {
  return { clusterId: broker.clusterId, runs: await recordsOf(broker.client(), 'runs') }
}

async function run(directory: string, disks: string, value: string): Promise<Service> {
  const service = await startLeased(directory, disks)
  const kafka = service.brokers[0].client({ logger: 'silent' })
  await eventually(
    async () => (await kafka.admin().describeQuorum()).voters.length === 3 || undefined,
    'three voters',
  )
  await appendRun(kafka, value)
  await kafka.admin().backUpNow()
  return service
}

async function record(directory: string): Promise<void> {
  const remove = (...path: string[]) => rmSync(join(directory, ...path), { recursive: true })
  await (await run(directory, 'disks', 'original'))[Symbol.asyncDispose]()
  remove('disks')
  await (await run(directory, 'disks', 'restored'))[Symbol.asyncDispose]()
  const [survivor, ...lost] = instanceNames
  for (const name of lost) remove('disks', name)
  execFileSync(process.execPath, [cli, 'recover', join(directory, 'disks', survivor), '--yes'])
  const service = await run(directory, 'disks', 'recovered')
  const lineage = lineageOn(directory, 'disks')
  const isLeased = (path: string) => readFileSync(path).includes(lineage)
  await eventually(
    async () => globSync(join(directory, 'store/*/lease/*')).some(isLeased) || undefined,
    'the lease of the recovered cluster',
  )
  const stored = await leasedContents(service)
  writeSync(1, JSON.stringify({ recordedAtMs: Date.now(), lineage, stored }))
  process.kill(process.pid, 'SIGKILL')
}

if (import.meta.main) await record(`${process.argv[2]}`)
