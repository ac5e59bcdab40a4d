// `npm run bench -- queue`: Klamm's job queue beside BullMQ and pg-boss. See the README.

import { parseArgs } from 'node:util'
import { saveComparison, tableOf } from '../comparison.ts'
import { thisMachine } from '../report.ts'
import { measureBacklog } from './backlog.ts'
import { installPeers, peerVersions } from './contestant.ts'
import {
  bundleClient,
  checkoutEntrant,
  furtherEntrants,
  serviceEntrants,
  usualEntrants,
} from './entrants.ts'
import type { Figure, Plan } from './figures.ts'
import { measureManyQueues } from './many-queues.ts'
import { measureOneNode, oneNodeLoads } from './one-node.ts'
import { measureRates } from './rates.ts'
import { curvesOf, ratesTable } from './rates-page.ts'
import { linesOf } from './tables.ts'

const { values } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    systems: { type: 'string' },
    loads: { type: 'string' },
    checkout: { type: 'string' },
    together: { type: 'boolean', default: false },
    rounds: { type: 'string' },
    out: { type: 'string' },
    durability: { type: 'string', default: 'fsync' },
  },
})

const { durability } = values
if (durability !== 'fsync' && durability !== 'os') {
  fail(`--durability must be fsync or os; got '${durability}'`)
}
const rounds = values.rounds === undefined ? undefined : Number(values.rounds)
if (rounds !== undefined && !(Number.isInteger(rounds) && rounds > 0)) {
  fail(`--rounds must be a positive integer; got '${values.rounds}'`)
}
const plan: Plan = { durability, rounds, isQuick: values.quick }
const backlogLoad = { name: 'backlog' }
const [serviceLoad, ratesLoad] = [{ name: 'service' }, { name: 'rates' }]
const usualLoads = [...oneNodeLoads, backlogLoad]
const furtherLoads = [serviceLoad, ratesLoad]
const loads = choose('loads', [...usualLoads, ...furtherLoads], usualLoads)
const isService = loads.includes(serviceLoad) || loads.includes(ratesLoad)
if (isService && loads.length > 1)
  fail('the loads service and rates have their own systems, and must each run alone')
if (values.together && !loads.includes(serviceLoad)) fail('--together needs --loads service')
const entrants = [
  ...(isService
    ? choose('systems', serviceEntrants, serviceEntrants)
    : choose('systems', [...usualEntrants, ...furtherEntrants], usualEntrants)),
  ...(values.checkout === undefined ? [] : [checkoutEntrant(values.checkout)]),
]
const oneNode = oneNodeLoads.filter(load => loads.includes(load))
if (isService && durability === 'os') fail('the loads service and rates run only with fsync')

const versions = [`Node ${process.version}`]
for (const server of new Set(entrants.map(each => each.server))) {
  const missing = (error: Error) => fail(`cannot set up ${server.name}: ${error.message}`)
  versions.push(await server.install().catch(missing))
  await bundleClient(server)
}
if (entrants.some(({ client }) => client !== 'klamm')) {
  installPeers()
  versions.push(...Object.entries(peerVersions).map(([name, version]) => `${name} ${version}`))
}
// An interrupt must not leave servers running.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1))

const figures: Figure[] = []
if (oneNode.length > 0) figures.push(...(await measureOneNode(entrants, oneNode, plan)))
if (loads.includes(backlogLoad)) figures.push(...(await measureBacklog(entrants, plan)))
if (loads.includes(serviceLoad))
  figures.push(...(await measureManyQueues(entrants, plan, values.together)))
const curves = loads.includes(ratesLoad) ? curvesOf(await measureRates(entrants, plan)) : undefined
const lines = linesOf(figures)
const table = curves === undefined ? tableOf(lines) : ratesTable(curves)
console.log(`${versions.join(', ')}; ${thisMachine()}\n\n${table}`)
if (values.out !== undefined) saveComparison(values.out, { versions, lines, curves })

/** The items that the option names, separated by commas. */
function choose<T extends { readonly name: string }>(
  option: 'systems' | 'loads',
  all: readonly T[],
  byDefault: readonly T[],
): readonly T[] {
  const known = all.map(({ name }) => name)
  const names = values[option]?.split(',')
  if (names === undefined) return byDefault
  const unknown = names.find(name => !known.includes(name))
  if (unknown !== undefined) fail(`--${option} must be among ${known.join(', ')}; got '${unknown}'`)
  return all.filter(({ name }) => names.includes(name))
}

function fail(message: string): never {
  console.error(message)
  process.exit(2)
}
