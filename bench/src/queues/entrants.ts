// The systems that the queue benchmark compares, and their running processes.

import { randomInt } from 'node:crypto'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { rolldown } from 'rolldown'
import { installationOf, klamm, klammIn } from '../against/systems/klamm.ts'
import { lastRelease } from '../against/systems/last-release.ts'
import { redis } from '../against/systems/redis.ts'
import { RunningCluster } from '../against/systems/running.ts'
import type { Shape, System } from '../against/systems/system.ts'
import { Peer } from '../clients/peer.ts'
import type { Request, Timing } from './client-main.ts'
import type { Purpose } from './contestant.ts'
import { postgres } from './postgres.ts'
import { currentRedis, jetStream, rabbitMq } from './replicated-servers.ts'

export interface Entrant {
  readonly name: string
  /** The module of this folder that exports its `contestant`. */
  readonly client: string
  readonly server: System
  /** Default: 1. */
  readonly brokers?: Shape['brokers']
  /** What an add waits for in a service. */
  readonly durability?: string
}

export const usualEntrants: readonly Entrant[] = [
  { name: 'klamm', client: 'klamm', server: klamm },
  { name: 'bullmq', client: 'bullmq', server: redis },
  { name: 'bullmq-on-postgres', client: 'bullmq-on-postgres', server: postgres },
  { name: 'pg-boss', client: 'pg-boss', server: postgres },
]

export const furtherEntrants: readonly Entrant[] = [
  { name: 'bullmq-on-klamm', client: 'bullmq-on-klamm', server: klamm },
  { name: 'klamm-3', client: 'klamm', server: klamm, brokers: 3 },
  { name: 'release', client: 'klamm', server: lastRelease },
]

const flushed = {
  all: { durability: 'flushed on 3 of 3' },
  most: { durability: 'flushed on 2 of 3' },
  one: { durability: 'flushed on 1 of 1' },
}

/** The systems of the loads `service` and `rates`. */
export const serviceEntrants: readonly Entrant[] = [
  { name: 'klamm', client: 'klamm', server: klamm, ...flushed.all },
  { name: 'release', client: 'klamm', server: lastRelease, ...flushed.all },
  { name: 'rabbitmq', client: 'rabbitmq', server: rabbitMq, brokers: 3, ...flushed.most },
  {
    name: 'bullmq-3',
    client: 'bullmq-replicated',
    server: currentRedis,
    brokers: 3,
    ...flushed.all,
  },
  { name: 'jetstream', client: 'jetstream', server: jetStream, brokers: 3, ...flushed.most },
  { name: 'bullmq', client: 'bullmq', server: currentRedis, ...flushed.one },
]

export function checkoutEntrant(directory: string): Entrant {
  return {
    name: 'checkout',
    client: 'klamm',
    server: klammIn(directory, 'checkout'),
    ...flushed.all,
  }
}

/** Puts the client's program beside the server's package, so that it imports that `klamm`. */
export async function bundleClient(server: System): Promise<void> {
  const clients = [...usualEntrants, ...furtherEntrants, ...serviceEntrants].map(
    ({ client }) => client,
  )
  const programs = [
    'client-main',
    'service/service-main',
    '../sick/klamm-main',
    '../cold-reads/instance-main',
  ]
  const modules = new Set([...programs, 'klamm-embedded', ...clients])
  await using build = await rolldown({
    input: [...modules].map(name => fileURLToPath(new URL(`${name}.ts`, import.meta.url))),
    platform: 'node',
    external: /^@klamm\//,
    // `loadPeer` finds the peers relative to this folder.
    transform: { define: { 'import.meta.url': JSON.stringify(import.meta.url) } },
  })
  await build.write({
    dir: join(installationOf(server.name), 'client'),
    entryFileNames: '[name].mjs',
    chunkFileNames: '[name]-[hash].mjs',
    paths: id => id.replace(/^@klamm\/\w+/, 'klamm'),
  })
}

export type Client = Peer<Request, Timing>

/** A system's servers and clients. */
export interface Running {
  readonly name: string
  readonly cluster: RunningCluster
  readonly clients: readonly [Client, ...Client[]]
}

/** Starts a system with one client. `stack` ends its processes. */
export function startWithClient(
  stack: AsyncDisposableStack,
  entrant: Entrant,
  durability: Shape['durability'],
): Promise<Running> {
  return start(stack, entrant, durability, 1, ['throughput', 'latency'])
}

/** Starts three instances of a service. Those of Klamm embed its brokers, and have no server. */
export function startService(
  stack: AsyncDisposableStack,
  entrant: Entrant,
  purposes: readonly Purpose[],
): Promise<Running> {
  if (entrant.client !== 'klamm') return start(stack, entrant, 'fsync', 3, purposes)
  const server = embeddedServer(entrant.server, 3)
  return start(stack, { ...entrant, client: 'klamm-embedded', server }, 'fsync', 3, purposes)
}

/** Has the addresses of that many instances, and starts no process. */
export function embeddedServer(server: System, length: number): System {
  return {
    ...server,
    plan: async (_shape, _directory, port) => ({
      bootstrapServers: Array.from({ length }, (_, i) => `127.0.0.1:${port + i}`),
      commands: [],
    }),
  }
}

async function start(
  stack: AsyncDisposableStack,
  { name, client, server, brokers = 1 }: Entrant,
  durability: Shape['durability'],
  instances: number,
  purposes: readonly Purpose[],
): Promise<Running> {
  // Two runs on one machine would otherwise find the same free ports.
  const minPort = randomInt(22_000, 30_000)
  const cluster = stack.use(await RunningCluster.start(server, { brokers, durability }, minPort))
  const { bootstrapServers: servers, directory, pids } = cluster
  if (pids.length > 0) await cluster.listening()
  const entry = pathToFileURL(join(installationOf(server.name), 'client/client-main.mjs'))
  const spawn = (): Client => stack.use(new Peer<Request, Timing>(entry, []))
  const clients = [spawn(), ...Array.from({ length: instances - 1 }, spawn)] as const
  await Promise.all(
    clients.map((each, index) =>
      each.ask({ kind: 'open', client, servers, purposes, instance: { index, directory } }),
    ),
  )
  return { name, cluster, clients }
}
