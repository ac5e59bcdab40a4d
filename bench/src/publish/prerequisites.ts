// Checks and installs what the parts need, so that none fails for lack of it an hour into the run.

import { execFileSync } from 'node:child_process'
import { statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { kafka } from '../against/systems/kafka.ts'
import { redis } from '../against/systems/redis.ts'
import { installConfluent } from '../clients/confluent-package.ts'
import { installPeers } from '../queues/contestant.ts'
import { postgres } from '../queues/postgres.ts'
import { currentRedis, jetStream, rabbitMq } from '../queues/replicated-servers.ts'

/** Each check throws or rejects if what it names is unavailable. */
type Checks = Readonly<Record<string, () => unknown>>

const runs =
  (file: string, ...args: string[]) =>
  () =>
    execFileSync(file, args, { stdio: 'ignore' })
const queueClients: Checks = { "the queues' npm packages": () => installPeers() }

const needs = {
  kafka: {
    'a JDK, 25 or newer': runs('javac', '--release', '25', '-version'),
    'Apache Kafka, from Maven or KAFKA_HOME': () => kafka.install(),
    kcat: runs('kcat', '-V'),
  },
  cc: { 'a C compiler': runs('cc', '-std=gnu23', '-fsyntax-only', '-xc', '/dev/null') },
  openssl: { openssl: runs('openssl', 'version') },
  confluent: { "Confluent's client, built with make, C++ and Python": installConfluent },
  'single queues': {
    ...queueClients,
    'redis-server': () => redis.install(),
    PostgreSQL: () => postgres.install(),
  },
  'replicated queues': {
    ...queueClients,
    'Redis, installed with micromamba': () => currentRedis.install(),
    'RabbitMQ, installed with micromamba': () => rabbitMq.install(),
    'NATS, installed with go': () => jetStream.install(),
  },
} satisfies Readonly<Record<string, Checks>>

export type Need = keyof typeof needs

const tmpfsType = 0x01021994

function checkDisk(): void {
  if (process.platform !== 'linux') throw new Error(`this is ${process.platform}`)
  const { type, bavail, bsize } = statfsSync(tmpdir())
  if (type === tmpfsType) throw new Error(`${tmpdir()} is in memory; set TMPDIR`)
  if (bavail * bsize < 10e9) throw new Error(`${tmpdir()} has less; set TMPDIR`)
}

/** Rejects with everything that is missing. */
export async function prepare(needed: readonly Need[]): Promise<void> {
  const checks = new Map<string, () => unknown>([
    ['Linux with 10 GB of free disk', checkDisk],
    ...needed.flatMap(need => Object.entries<() => unknown>(needs[need])),
  ])
  const missing: string[] = []
  for (const [name, check] of checks) {
    console.error(`checking ${name}`)
    try {
      await check()
    } catch (error) {
      missing.push(`- ${name}: ${error instanceof Error ? error.message : error}`)
    }
  }
  if (missing.length > 0) throw new Error(`prerequisites are missing:\n${missing.join('\n')}`)
}
