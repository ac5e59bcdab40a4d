// `npm run bench -- queue`: Klamm's job queue beside BullMQ and pg-boss. See the README.

import { parseArgs } from 'node:util'
import { untilQuiet } from '../against/quiet.ts'
import { thorough } from '../against/steady-state.ts'
import { updateReadme } from '../readme.ts'
import { commandOf, thisMachine } from '../report.ts'
import { measureAged } from './aged.ts'
import { measureBacklog } from './backlog.ts'
import { installPeers, peerVersions } from './contestant.ts'
import { embeddedRates, measureEmbedded } from './embedded.ts'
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
import { saveRates, saveRun } from './results.ts'
import { measureBackground } from './service/background.ts'
import { linesOf, tableOf } from './tables.ts'

const { values } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    systems: { type: 'string' },
    loads: { type: 'string' },
    checkout: { type: 'string' },
    rounds: { type: 'string' },
    scale: { type: 'string', default: '1' },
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
const scale = Number(values.scale)
if (!(scale > 0 && scale <= 100))
  fail(`--scale must be above 0 and at most 100; got '${values.scale}'`)
const plan: Plan = { durability, rounds, scale, isQuick: values.quick }
const embeddedLoads = embeddedRates.map(rate => ({ name: `embedded-${rate}`, rate }))
const backlogLoad = { name: 'backlog' }
const [agedLoad, backgroundLoad] = [{ name: 'aged' }, { name: 'background' }]
const [serviceLoad, ratesLoad] = [{ name: 'service' }, { name: 'rates' }]
const usualLoads = [...embeddedLoads, ...oneNodeLoads, backlogLoad]
const furtherLoads = [agedLoad, backgroundLoad, serviceLoad, ratesLoad]
const loads = choose('loads', [...usualLoads, ...furtherLoads], usualLoads)
const isService = loads.includes(serviceLoad) || loads.includes(ratesLoad)
if (isService && loads.length > 1)
  fail('the loads service and rates have their own systems, and must each run alone')
const entrants = [
  ...(isService
    ? choose('systems', serviceEntrants, serviceEntrants)
    : choose('systems', [...usualEntrants, ...furtherEntrants], usualEntrants)),
  ...(values.checkout === undefined ? [] : [checkoutEntrant(values.checkout)]),
]
const rates = embeddedLoads.filter(load => loads.includes(load)).map(({ rate }) => rate)
const oneNode = oneNodeLoads.filter(load => loads.includes(load))
const [isAged, isBackground] = [loads.includes(agedLoad), loads.includes(backgroundLoad)]
if ((rates.length > 0 || isAged || isBackground || isService) && durability === 'os')
  fail('the embedded loads run only with fsync')
if (isAged && entrants.some(({ client }) => client === 'pg-boss'))
  fail('the aged load does not run with pg-boss; name the others in --systems')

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

const wasBusy = values.out !== undefined && !(await untilQuiet(thorough))
const figures: Figure[] = []
if (rates.length > 0) figures.push(...(await measureEmbedded(entrants, rates, plan)))
if (oneNode.length > 0) figures.push(...(await measureOneNode(entrants, oneNode, plan)))
if (loads.includes(backlogLoad)) figures.push(...(await measureBacklog(entrants, plan)))
if (isAged) figures.push(...(await measureAged(entrants, plan)))
if (isBackground) figures.push(...(await measureBackground(entrants, plan)))
if (loads.includes(serviceLoad)) figures.push(...(await measureManyQueues(entrants, plan)))
const turns = loads.includes(ratesLoad) ? await measureRates(entrants, plan) : undefined
const [lines, machine] = [linesOf(figures), thisMachine()]
const table = turns === undefined ? tableOf(lines) : ratesTable(curvesOf(turns))
console.log(`${versions.join(', ')}; ${machine}\n\n${table}`)
if (values.out !== undefined) {
  const klamm = versions.find(version => version.startsWith('Klamm'))
  const date = new Date().toISOString().slice(0, 10)
  const command = commandOf('queue', values.checkout)
  const isQuick = plan.isQuick || scale < 1
  const origin = { klamm, versions, date, machine, command, durability, isQuick, wasBusy } as const
  if (turns === undefined) saveRun(values.out, { ...origin, lines })
  else await saveRates(values.out, origin, turns)
  updateReadme(values.out)
}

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
