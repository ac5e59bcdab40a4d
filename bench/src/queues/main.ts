// `npm run bench -- queue`: Klamm's job queue beside BullMQ and pg-boss. See the README.

import { writeFile } from 'node:fs/promises'
import { parseArgs } from 'node:util'
import { klamm } from '../against/systems/klamm.ts'
import { redis } from '../against/systems/redis.ts'
import { thisMachine } from '../report.ts'
import { installPeers, peerVersions } from './contestant.ts'
import { type Entrant, loads, measureQueues, type Sample } from './measure.ts'
import { postgres } from './postgres.ts'
import { reportOf } from './tables.ts'

const entrants: readonly Entrant[] = [
  { name: 'klamm', client: 'klamm', server: klamm, brokers: 1 },
  { name: 'bullmq', client: 'bullmq', server: redis, brokers: 1 },
  { name: 'bullmq-on-klamm', client: 'bullmq-on-klamm', server: klamm, brokers: 1 },
  { name: 'pg-boss', client: 'pg-boss', server: postgres, brokers: 1 },
  { name: 'klamm-3', client: 'klamm', server: klamm, brokers: 3 },
]

const { values } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    systems: { type: 'string' },
    loads: { type: 'string' },
    durability: { type: 'string' },
    json: { type: 'string' },
  },
})

const chosen = choose('systems', entrants)
const chosenLoads = choose('loads', loads)
const durabilities = choose('durability', [{ name: 'fsync' }, { name: 'os' }] as const)
/** Leaves time to stop the servers within a minute, or four. */
const endMs = values.quick ? 50_000 : 225_000

const versions = [`Node ${process.version}`]
for (const server of new Set(chosen.map(each => each.server))) {
  const missing = (error: Error) => fail(`cannot set up ${server.name}: ${error.message}`)
  versions.push(await server.install().catch(missing))
}
if (chosen.some(({ client }) => client !== 'klamm')) {
  installPeers()
  versions.push(...Object.entries(peerVersions).map(([name, version]) => `${name} ${version}`))
}
// An interrupt must not leave servers running.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1))

const samples: Sample[] = []
for (const [i, { name: durability }] of durabilities.entries()) {
  const nowMs = performance.now()
  const schedule = {
    durability,
    loads: chosenLoads,
    endMs: nowMs + (endMs - nowMs) / (durabilities.length - i),
    rounds: values.quick ? 1 : 5,
    scale: values.quick ? 0.25 : 1,
  }
  samples.push(...(await measureQueues(chosen, schedule)))
}
console.log(`${versions.join(', ')}; ${thisMachine()}\n\n${reportOf(samples)}`)
if (values.json !== undefined) await writeFile(values.json, JSON.stringify({ versions, samples }))

/** The items that the option names, separated by commas; by default all. */
function choose<T extends { readonly name: string }>(
  option: 'systems' | 'loads' | 'durability',
  all: readonly T[],
): T[] {
  const known = all.map(({ name }) => name)
  const names = values[option]?.split(',') ?? known
  const unknown = names.find(name => !known.includes(name))
  if (unknown !== undefined) fail(`--${option} must be among ${known.join(', ')}; got '${unknown}'`)
  return all.filter(({ name }) => names.includes(name))
}

function fail(message: string): never {
  console.error(message)
  process.exit(2)
}
