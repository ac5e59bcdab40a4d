// `klamm bench compare`: compares two saved results, without a cluster.

import { Exit } from '../exit-codes.ts'
import type { OutputOptions } from '../output.ts'
import { readResult } from './baseline-file.ts'
import type { BenchFlags } from './bench-options.ts'
import { printComparison } from './bench-output.ts'
import { type ComparedRun, compare } from './comparison.ts'
import { type Outcome, outcomeOfComparison } from './report.ts'

export type CompareFlags = OutputOptions & Pick<BenchFlags, 'threshold'>

/** Throws `Exit` unless the exit code is 0. */
export function compareFiles(baselinePath: string, resultPath: string, flags: CompareFlags): void {
  const name = 'the result'
  const result = readResult(name, resultPath)
  const baseline = readResult('the baseline', baselinePath, String(result.settings.workload), name)
  const comparison = compare(result, baseline, flags.threshold, name)
  const [own, ...problems] = problemOf(result)
  const warnings = problems.map(problem => `the run of the result ${problem}`)
  printComparison(flags, { ...comparison, warnings: [...comparison.warnings, ...warnings] })
  const outcome = own === 'done' ? outcomeOfComparison(comparison) : own
  if (outcome !== 'done') throw new Exit(outcome)
}

function problemOf({ loss, errors, rounds, backlog }: ComparedRun): [Outcome, ...string[]] {
  if (loss?.status === 'lost') return ['unhealthy', 'has lost records']
  if (errors.length > 0 || rounds.some(({ records }) => records === 0))
    return ['failed', 'had errors, or a round without records']
  if (loss?.status === 'unverified') return ['inconclusive', 'could not check for lost records']
  return backlog?.isDrained === false ? ['inconclusive', 'did not drain its backlog'] : ['done']
}
