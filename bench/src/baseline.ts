// Baselines: the ratios recorded earlier on the same class of machine. Ratios vary between rounds,
// so a variant counts as slower only if all its rounds were, by a margin.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { currentMachine } from '@klamm/cli/bench/machine'
import { differenceOf } from '@klamm/cli/bench/statistics'
import type { GroupResult } from './compare.ts'

/** By task and variant: ratios to the task's first variant, and their range over the rounds. */
export type Baseline = Readonly<Record<string, Range>>

interface Range {
  readonly ratio: number
  readonly minRatio: number
  readonly maxRatio: number
}

/** A variant is slower if all its rounds are this fraction below its worst baseline round. */
const threshold = 0.2

/** Like `amd-epyc-processor-2-cores-node-26`. */
export function machineClass(): string {
  const { cpu, cores, node } = currentMachine()
  const text = `${cpu} ${cores} cores node ${node.split('.')[0]}`
  return text.toLowerCase().replaceAll(/[^a-z0-9]+/g, '-')
}

/** Undefined if this class of machine has no baseline. */
export function readBaseline(machine: string): Baseline | undefined {
  const file = fileOf(machine)
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Baseline) : undefined
}

/** Tasks that this run did not measure keep their baseline. */
export function keepBaseline(machine: string, results: readonly GroupResult[]): void {
  const kept = { ...readBaseline(machine), ...baselineOf(results) }
  mkdirSync(dirname(fileOf(machine)), { recursive: true })
  writeFileSync(fileOf(machine), `${JSON.stringify(kept, undefined, 2)}\n`)
}

export function baselineOf(results: readonly GroupResult[]): Baseline {
  const ranges: Record<string, Range> = {}
  for (const { group, comparisons } of results) {
    for (const { name, variants } of comparisons) {
      for (const { name: variant, ratio, minRatio, maxRatio } of variants.slice(1)) {
        ranges[`${group}: ${name}: ${variant}`] = {
          ratio: rounded(ratio),
          minRatio: rounded(minRatio),
          maxRatio: rounded(maxRatio),
        }
      }
    }
  }
  return ranges
}

/** One message for each variant that is slower than its baseline. */
export function regressions(results: readonly GroupResult[], baseline: Baseline): string[] {
  return Object.entries(baselineOf(results)).flatMap(([name, now]) => {
    const before = baseline[name]
    if (before === undefined) return []
    if (differenceOf(limitsOf(now), limitsOf(before), threshold) !== 'lower') return []
    return [`${name} is slower: ${now.ratio.toPrecision(2)}, was ${before.ratio.toPrecision(2)}`]
  })
}

function limitsOf({ minRatio, maxRatio }: Range): { min: number; max: number } {
  return { min: minRatio, max: maxRatio }
}

/** More digits would be noise, and would make diffs hard to read. */
function rounded(ratio: number): number {
  return Number(ratio.toPrecision(3))
}

function fileOf(machine: string): string {
  return fileURLToPath(new URL(`../baselines/${machine}.json`, import.meta.url))
}
