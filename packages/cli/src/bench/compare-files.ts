// `klamm bench compare`: compares two saved results, without a cluster.

import { Exit } from '../exit-codes.ts'
import type { OutputOptions } from '../output.ts'
import { readResult } from './baseline-file.ts'
import type { BenchFlags } from './bench-options.ts'
import { printComparison } from './bench-output.ts'
import { compare } from './comparison.ts'
import { outcomeOfComparison } from './report.ts'

export type CompareFlags = OutputOptions & Pick<BenchFlags, 'threshold' | 'strict'>

/** Throws `Exit` unless the exit code is 0. */
export function compareFiles(baselinePath: string, resultPath: string, flags: CompareFlags): void {
  const result = readResult('the result', resultPath)
  const baseline = readResult('the baseline', baselinePath, String(result.settings.workload))
  const comparison = compare(result, baseline, flags.threshold)
  const hasFailed = result.errors.length > 0 || result.rounds.some(({ records }) => records === 0)
  const failures = hasFailed ? ['the run of the result had errors, or a round without records'] : []
  printComparison(flags, { ...comparison, warnings: [...comparison.warnings, ...failures] })
  const outcome = hasFailed ? 'failed' : outcomeOfComparison(comparison, flags.strict)
  if (outcome !== 'done') throw new Exit(outcome)
}
