// npm run bench -- micro [--json] [--quick] [--keep] [GROUP…]: prints how the variants of small
// tasks compare. Fails when a ratio is worse than it was on machines of the same class; `--keep`
// makes this run what others are measured by.

import { parseArgs } from 'node:util'
import { textTable } from '@klamm/base'
import { configureOwnProcess } from '@klamm/base/own-process'
import { keepBaseline, machineClass, readBaseline, regressions } from './baseline.ts'
import {
  type Comparison,
  type ComparisonResult,
  compare,
  type GroupResult,
  type Settings,
} from './compare.ts'

/** Loaded when asked for: one group does not need what another imports. */
const groups: Readonly<
  Record<string, () => Promise<{ comparisons: () => Comparison[] | AsyncIterable<Comparison> }>>
> = {
  crc: () => import('./crc.ts'),
  codec: () => import('./codec.ts'),
  batches: () => import('./batches.ts'),
  validation: () => import('./validation.ts'),
  raft: () => import('./raft.ts'),
  'partition-leader': () => import('./partition-leader.ts'),
  'segment-store': () => import('./segment-store.ts'),
}

// As brokers do: what is measured is theirs.
configureOwnProcess()

const thorough: Settings = { rounds: 11, roundMs: 100 }
const quick: Settings = { rounds: 3, roundMs: 20 }

const { values, positionals } = parseArgs({
  options: {
    json: { type: 'boolean', default: false },
    keep: { type: 'boolean', default: false },
    quick: { type: 'boolean', default: false },
  },
  allowPositionals: true,
})

const names = positionals.length > 0 ? positionals : Object.keys(groups)
const results: GroupResult[] = []
for (const group of names) {
  const load = groups[group]
  if (load === undefined) {
    console.error(
      `unknown benchmark group '${group}'; the groups are ${Object.keys(groups).join(', ')}`,
    )
    process.exit(2)
  }
  const { comparisons } = await load()
  const compared: ComparisonResult[] = []
  for await (const comparison of comparisons()) {
    if (!values.json) console.error(`${group}: ${comparison.name}`)
    try {
      compared.push(await compare(comparison, values.quick ? quick : thorough))
    } finally {
      await comparison.close?.()
    }
  }
  results.push({ group, comparisons: compared })
}
console.log(values.json ? JSON.stringify(results, undefined, 2) : `\n${reportTable(results)}`)

const machine = machineClass()
const baseline = readBaseline(machine)
if (values.keep) keepBaseline(machine, results)
else if (baseline === undefined) console.error(`no baseline for ${machine}; record one with --keep`)
else {
  const slower = regressions(results, baseline)
  for (const sentence of slower) console.error(sentence)
  if (slower.length > 0) process.exitCode = 1
}

/** One table: speed relative to the first variant, with its range over the rounds. */
function reportTable(all: readonly GroupResult[]): string {
  const rows: (string | undefined)[][] = []
  for (const { group, comparisons } of all) {
    for (const { name, variants } of comparisons) {
      for (const [index, variant] of variants.entries()) {
        rows.push([
          index === 0 ? `${group}: ${name}` : '',
          variant.name,
          index === 0 ? '1' : `${ratioText(variant.ratio)}`,
          index === 0 ? '' : `${ratioText(variant.minRatio)} to ${ratioText(variant.maxRatio)}`,
          timeText(variant.medianNs),
        ])
      }
    }
  }
  return textTable(rows, ['task', 'variant', 'relative speed', 'range', 'time per run'])
}

function ratioText(ratio: number): string {
  return ratio >= 100 ? ratio.toFixed(0) : ratio.toPrecision(3)
}

function timeText(ns: number): string {
  if (ns >= 1e6) return `${(ns / 1e6).toPrecision(3)} ms`
  return ns >= 1e3 ? `${(ns / 1e3).toPrecision(3)} µs` : `${ns.toPrecision(3)} ns`
}
