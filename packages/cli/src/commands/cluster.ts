// klamm cluster: which cluster this is, whether it is well, and who votes on its metadata.

import { uuidFrom } from '@klamm/base'
import { nodeClock, systemRandom } from '@klamm/base/node'
import type { Admin, AdminCallOptions } from '@klamm/client'
import type { HealthPage } from '@klamm/cluster'
import { Command } from 'commander'
import { Exit } from '../exit-codes.ts'
import { type GlobalOptions, withAdmin } from '../options.ts'
import { isForPeople, printFacts, printRows, say, write } from '../output.ts'

/** Between two looks while a cluster is waited for, in ms. */
const watchMs = 500

/** A health check that starts at the deadline still gives each request this long, in ms. */
const minCallMs = 2_000

/** How long a page on this machine may take to answer, in ms. */
const pageMs = 3_000

export function clusterCommand(): Command {
  return new Command('cluster')
    .description('the cluster as a whole')
    .addCommand(info())
    .addCommand(health())
    .addCommand(quorum())
    .addCommand(upgrade())
    .addCommand(newId())
}

function info(): Command {
  return new Command('info')
    .description('its id, its brokers, its size')
    .action((_options: object, command: Command) =>
      withAdmin(command, async (admin, globals) => {
        const [{ clusterId, controllerId, brokers }, sizes] = await Promise.all([
          admin.describeCluster(),
          sizesOf(admin),
        ])
        const ids = brokers.map(({ brokerId }) => brokerId)
        printFacts(globals, { clusterId, controller: controllerId, brokers: ids, ...sizes })
      }),
    )
}

async function sizesOf(admin: Admin): Promise<{ topics: number; partitions: number }> {
  let topics = 0
  let partitions = 0
  for await (const topic of admin.topics()) {
    topics += 1
    partitions += topic.partitions.length
  }
  return { topics, partitions }
}

interface HealthOptions {
  readonly wait?: true
  readonly page: string
}

function health(): Command {
  return new Command('health')
    .description('whether every partition is led and has all its replicas; exit code 10 if not')
    .option('--wait', 'wait up to --timeout for the cluster to start and become healthy')
    .option(
      '--page <url>',
      'where klamm up tells why a broker ended',
      'http://127.0.0.1:9404/healthz',
    )
    .action(({ wait, page }: HealthOptions, command: Command) => {
      const startMs = nodeClock.monotonicMs()
      const check = async (admin: Admin, globals: GlobalOptions): Promise<void> => {
        const leftMs = (): number => startMs + globals.timeout * 1_000 - nodeClock.monotonicMs()
        const look = () =>
          problems(admin, page, () => ({ timeoutMs: Math.max(minCallMs, leftMs()) }))
        let reasons = await look()
        while (wait && reasons.length > 0 && leftMs() > 0) {
          await nodeClock.sleep(watchMs)
          reasons = await look()
        }
        const status = reasons.length === 0 ? 'healthy' : 'unhealthy'
        printFacts(globals, { status, reasons })
        if (reasons.length > 0) throw new Exit('unhealthy')
      }
      return withAdmin(command, check, { isWaiting: wait })
    })
}

/** What is not as it should be, in words. `limit` gives each call the time that is left. */
async function problems(
  admin: Admin,
  page: string,
  limit: () => AdminCallOptions,
): Promise<string[]> {
  const { clusterId, controllerId, brokers } = await admin.describeCluster({
    includeFenced: true,
    ...limit(),
  })
  const away = brokers.filter(({ isFenced }) => isFenced)
  const troubles = away.length === 0 ? undefined : await troublesOf(clusterId, page)
  const found = away.map(({ brokerId }) => {
    const trouble = troubles?.get(brokerId)
    return `broker ${brokerId} is not there${trouble === undefined ? '' : `: ${trouble}`}`
  })
  if (controllerId === undefined) found.push('there is no controller')
  for await (const { topic, partitions } of admin.topics({ includeInternal: true, ...limit() })) {
    partitions.forEach(({ leaderId, replicas, isr }, partition) => {
      if (leaderId < 0) found.push(`${topic}-${partition} has no leader`)
      else if (isr.length < replicas.length) {
        found.push(`${topic}-${partition} has ${isr.length} of ${replicas.length} replicas in sync`)
      }
    })
  }
  found.push(...(await fullDisks(admin, limit())))
  return found
}

/** Brokers that are not there were told already. */
async function fullDisks(admin: Admin, limit: AdminCallOptions): Promise<string[]> {
  const answers = await admin.describeLogDirs({ partitions: [] }, { ...limit, failures: 'return' })
  return answers.flatMap(({ value }) =>
    (value?.logDirs ?? [])
      .filter(({ isCordoned }) => isCordoned)
      .map(({ usableBytes, path }) => {
        const free = `${Math.floor(usableBytes / 1024 / 1024)} MiB are free in ${path}`
        return `the disk of broker ${value?.brokerId} is full: ${free}`
      }),
  )
}

/** The brokers do not know why one of them has ended; whoever started it does, if it is near. */
async function troublesOf(clusterId: string, page: string): Promise<Map<number, string>> {
  const late = new AbortController()
  const timer = nodeClock.setTimer(pageMs, () => late.abort())
  try {
    const response = await fetch(page, { signal: late.signal })
    const told = (await response.json()) as HealthPage
    if (told.clusterId !== clusterId) return new Map()
    return new Map(told.broken.map(({ brokerId, trouble }) => [brokerId, trouble]))
  } catch {
    // There is none, or it is something else's.
    return new Map()
  } finally {
    timer.cancel()
  }
}

function quorum(): Command {
  return new Command('quorum')
    .description('who votes on the metadata, and how far each replica of them is')
    .action((_options: object, command: Command) =>
      withAdmin(command, async (admin, globals) => {
        const { leaderId, leaderEpoch, highWatermark, voters, observers } =
          await admin.describeQuorum()
        const rows = [
          ...voters.map(replica => ({ ...replica, role: 'voter' })),
          ...observers.map(replica => ({ ...replica, role: 'observer' })),
        ]
        printRows(globals, rows, [
          { title: 'BROKER', cell: row => row.replicaId },
          { title: 'ROLE', cell: row => (row.replicaId === leaderId ? 'leader' : row.role) },
          { title: 'END', cell: row => row.logEndOffset },
          { title: 'DIRECTORY', cell: row => row.replicaDirectoryId },
        ])
        if (isForPeople(globals)) say(`epoch ${leaderEpoch}, committed up to ${highWatermark}`)
      }),
    )
}

function upgrade(): Command {
  return new Command('upgrade')
    .description('use what is new, once every broker runs the new release; there is no way back')
    .action((_options: object, command: Command) =>
      withAdmin(command, async admin => {
        const updates = (await admin.describeFeatures()).flatMap(({ name, level, supported }) => {
          return supported !== undefined && supported.max > level
            ? [{ name, level: supported.max }]
            : []
        })
        if (updates.length > 0) await admin.updateFeatures({ updates })
        const changes = updates.map(({ name, level }) => `${name} is at ${level}`)
        say(changes.length === 0 ? 'nothing is new' : changes.join(', '))
      }),
    )
}

function newId(): Command {
  return new Command('new-id')
    .description('an id for another cluster on several hosts, see docs/hosts.md')
    .action(() => write(uuidFrom(systemRandom())))
}
