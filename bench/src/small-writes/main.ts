// `npm run bench -- small-writes`: this checkout against the last release and against the floors,
// on the rows where the cost of a request decides. See the README.

import { parseArgs } from 'node:util'
import { checkOut, releaseCommits } from '../../../scripts/checkout.ts'
import { largeBatches, smallRequests } from '../against/rows.ts'
import { klamm, klammIn } from '../against/systems/klamm.ts'
import { RunningCluster } from '../against/systems/running.ts'
import type { Shape, System } from '../against/systems/system.ts'
import {
  markdownTable,
  medianOf,
  numberText,
  ratiosOf,
  spreadOf,
  spreadText,
  thisMachine,
} from '../report.ts'
import { interleave } from '../rounds.ts'
import {
  awaitedSends,
  type Figures,
  floor,
  floorWriter,
  type OpenWriter,
  running,
  type Writer,
} from './writers.ts'

interface Row {
  readonly name: string
  readonly shape: Shape
  readonly open: OpenWriter
}

const rows: readonly Row[] = [
  { name: 'send-1-fsync', shape: { brokers: 1, durability: 'fsync' }, open: awaitedSends },
  { name: 'send-3-fsync', shape: { brokers: 3, durability: 'fsync' }, open: awaitedSends },
  { name: 'send-3-os', shape: { brokers: 3, durability: 'os' }, open: awaitedSends },
  { name: 'librdkafka-1k', shape: { brokers: 3, durability: 'os' }, open: running(largeBatches) },
  {
    name: 'librdkafka-small',
    shape: { brokers: 3, durability: 'os' },
    open: running(smallRequests),
  },
]

const { values } = parseArgs({
  options: {
    checkout: { type: 'string' },
    rows: { type: 'string' },
    quick: { type: 'boolean', default: false },
  },
})
const names = values.rows?.split(',') ?? rows.map(({ name }) => name)
const unknown = names.find(name => !rows.some(row => row.name === name))
if (unknown !== undefined) {
  console.error(`--rows must be among ${rows.map(({ name }) => name).join(', ')}; got '${unknown}'`)
  process.exit(2)
}
const [rounds, turnMs, warmUpRounds] = values.quick ? [1, 500, 1] : [7, 1_000, 6]
const other = klammIn(
  values.checkout ?? checkOut([...releaseCommits().values()].at(-1) ?? ''),
  'other',
)
const versions = [await klamm.install(), await other.install()]
// An interrupt must not leave servers running.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1))

/** The results by system and round. */
async function measure({ shape, open }: Row): Promise<Figures[][]> {
  await using stack = new AsyncDisposableStack()
  const floors = open === awaitedSends ? [floor('lmdb'), floor('file')] : []
  const writers: Writer[] = []
  for (const system of [klamm, other, ...floors] as System[]) {
    const cluster = stack.use(await RunningCluster.start(system, shape, 21_700))
    writers.push(await (floors.includes(system) ? floorWriter : open)(cluster, stack))
  }
  const turns = (count: number) =>
    interleave(writers, { rounds: count, order: 'reverse' }, writer => writer(turnMs))
  // In turns too: with the same code on both sides, the one that warms up first measures worse.
  await turns(warmUpRounds)
  return await turns(rounds)
}

const lines: string[][] = []
for (const row of rows.filter(({ name }) => names.includes(name))) {
  const results = await measure(row)
  for (const [figure, unit] of [
    ['perSecond', 'a second'],
    ['cpuMicros', 'µs of CPU'],
  ] as const) {
    const [own = [], ...others] = results.map(system => system.map(round => round[figure]))
    const cells = others.map(
      each => `${numberText(medianOf(each))}; ${spreadText(spreadOf(ratiosOf(own, each)))}`,
    )
    lines.push([row.name, unit, numberText(medianOf(own)), ...cells, '–', '–'].slice(0, 6))
  }
}
console.log(`${versions.join(' against ')}; Node ${process.version}; ${thisMachine()}\n`)
console.log(
  "Medians of the writes, and of the servers' time for each. After ';': this checkout ÷ that.\n",
)
const columns = ['row', 'unit', 'this checkout', 'the other', 'floor, LMDB', 'floor, file']
console.log(markdownTable(columns, lines))
