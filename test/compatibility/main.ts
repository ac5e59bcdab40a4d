// Records the data that the checked-out commit writes, as that of a release.
// Usage: npm run suite -- record-release VERSION. The files go to
// test/compatibility/releases/VERSION.

import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, globSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { removeDirectory, temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { startCluster } from '@klamm/cluster'
import { ProvisionedCluster } from 'klamm/provision'
import { repositoryRoot } from '../../scripts/repository.ts'
import { freePorts } from '../integration/free-ports.ts'
import { writeBackup, writeRecovered } from './backup-contents.ts'
import { clusterSpec, contentsOf, fill, provisionSpec, users } from './contents.ts'
import { coordinatorConfig, coordinatorContents, fillCoordinators } from './coordinator-contents.ts'
import { writeLimited } from './limited-contents.ts'
import { fillMsk, mskContents, withMsk } from './msk-contents.ts'
import { outboxStatements } from './outbox-contents.ts'
import { fillQueues, queueContents } from './queue-contents.ts'
import { instanceNames } from './service-contents.ts'

const [name = ''] = process.argv.slice(2)
const release = join(import.meta.dirname, 'releases', name)
if (!/^\w[\w.-]*$/.test(name) || existsSync(release)) {
  throw new Error(`the argument must name a release that is not recorded yet, got '${name}'`)
}

// Failed jobs store their stack traces, which would name this machine's paths.
Error.stackTraceLimit = 0

const scratch = temporaryDirectory()
try {
  const contents = {
    // One broker is killed and two shut down gracefully, so that both unclean and clean data
    // directories are recorded.
    fsync: await writeDataDirectory('fsync', [3]),
    // Every broker is killed. On any other machine, or after a reboot, the boot id differs too.
    os: await writeDataDirectory('os', [1, 2, 3]),
    home: await writeHome(),
    features: await writeFeatures(),
    msk: await withMsk(join(scratch, 'msk'), async clients => {
      await fillMsk(clients)
      return await mskContents(clients)
    }),
    service: writeService(),
    workflows: runUntilKilled('workflow-contents.ts', join(scratch, 'workflows')),
    definitions: runUntilKilled('definition-contents.ts', join(scratch, 'workspace')),
    deploys: runUntilKilled('deploy-contents.ts', join(scratch, 'deployed')),
    builds: writeBuilds(),
    leased: runUntilKilled('lineage-contents.ts', join(scratch, 'leased')),
    replays: runUntilKilled('replay-contents.ts', join(scratch, 'replays')),
    limited: await writeLimited(join(scratch, 'limited')),
    benchmark: writeBaseline(),
    backup: await writeBackup(join(scratch, 'backup')),
    outbox: await outboxStatements(),
  }
  writeRecovered(join(scratch, 'service', instanceNames[0]), join(scratch, 'recovered'))
  mkdirSync(release, { recursive: true })
  writeFileSync(join(release, 'contents.json'), `${JSON.stringify(contents, null, 2)}\n`)
  const options = [
    '--exclude=*.log',
    '--exclude=*.pem',
    '--owner=0',
    '--group=0',
    '--numeric-owner',
    '-C',
    scratch,
  ]
  execFileSync('tar', ['-czf', join(release, 'data.tar.gz'), ...options, ...readdirSync(scratch)])
} finally {
  removeDirectory(scratch)
}

async function writeDataDirectory(
  durability: 'fsync' | 'os',
  killed: readonly number[],
): Promise<unknown> {
  const spec = clusterSpec(join(scratch, durability), durability)
  await using cluster = await startCluster({ ...spec, mode: 'process' })
  await cluster.ready()
  await fill(cluster.client())
  const contents = await contentsOf(cluster.client())
  await Promise.all(killed.map(brokerId => cluster.kill(brokerId)))
  return contents
}

/** Queues and coordinators. Their state changes with time, so the time is recorded too. */
async function writeFeatures(): Promise<unknown> {
  const spec = clusterSpec(join(scratch, 'features'), 'fsync')
  const config = { ...spec.config, ...coordinatorConfig }
  await using cluster = await startCluster({ ...spec, config, mode: 'process' })
  await cluster.ready()
  const kafka = cluster.client({ logger: 'silent' })
  const jobIds = await fillQueues(kafka)
  await fillCoordinators(kafka)
  const queues = await queueContents(kafka, jobIds)
  const coordinators = await coordinatorContents(kafka)
  await Promise.all([1, 2, 3].map(brokerId => cluster.kill(brokerId)))
  return { recordedAtMs: Date.now(), jobIds, queues, coordinators }
}

/** Returns what the program has printed before it killed itself. */
function runUntilKilled(program: string, directory: string): unknown {
  const args = ['--stack-trace-limit=0', join(import.meta.dirname, program), directory]
  const { stdout, signal } = spawnSync(process.execPath, args, { stdio: ['ignore', 'pipe', 2] })
  assert.equal(signal, 'SIGKILL')
  return JSON.parse(`${stdout}`)
}

function writeBuilds(): unknown {
  const directory = join(scratch, 'builds')
  const contents = runUntilKilled('build-contents.ts', directory)
  // No API shows when a hold ends.
  const files = globSync(join(directory, 'data', 'segment-*/{journal-*,*.mdb}'))
  const hasRetry = files.some(path => readFileSync(path).includes('"holdRetry":['))
  assert.ok(hasRetry, 'the held job must have a time for its retry')
  return contents
}

/** Returns the arguments of `klamm` that run the same load. */
function writeBaseline(): string[] {
  const load = 'bench produce --cluster 1 --durability os -p 1 --in-flight 1 --warm-up 0'.split(' ')
  const args = [...load, '--timeout', '120', '--json']
  const saving = ['-d', '2s', '--rounds', '3', '--save', join(scratch, 'baseline.json')]
  const command = join(repositoryRoot, 'packages/cli/src/main.ts')
  execFileSync(process.execPath, [command, ...args, ...saving])
  return args
}

function writeService(): unknown {
  const directory = join(scratch, 'service')
  const contents = runUntilKilled('service-contents.ts', directory)
  for (const name of instanceNames) {
    const filesWith = (pattern: string): string[] =>
      globSync(join(directory, name, pattern)).filter(path =>
        readFileSync(path).includes('small-19'),
      )
    assert.equal(filesWith('segment-*/journal-*').length, 1, 'the last record must be in a journal')
    assert.deepEqual(filesWith('segment-*/*.mdb'), [], 'the journal must not be applied')
  }
  return contents
}

async function writeHome(): Promise<unknown> {
  const cluster = new ProvisionedCluster(join(scratch, 'home'), 'lab')
  const port = await freePorts(1)
  try {
    await cluster.apply(provisionSpec(port))
    const [{ name: username, password }] = users
    const sasl = { mechanism: 'scram-sha-512', username, password } as const
    const kafka = new Kafka({ brokers: `127.0.1.1:${port}`, sasl })
    await fill(kafka)
    return await contentsOf(kafka)
  } finally {
    await cluster.stop()
  }
}
