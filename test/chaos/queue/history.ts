// The history of the jobs in a test run, and the rules that this history must satisfy.

export type JobKind = 'plain' | 'flaky' | 'failing' | 'invalid' | 'endless'

/** A job whose `add` succeeded. */
export interface AddedJob {
  readonly n: number
  readonly kind: JobKind
  readonly runAtMs: number | undefined
}

/** A line that a worker printed; see interop/share-workers/programs.ts. */
export interface WorkerEvent {
  readonly worker: string
  readonly event: string
  readonly n: number
  readonly timeMs: number
}

export interface History {
  readonly added: readonly AddedJob[]
  readonly events: readonly WorkerEvent[]
  /** The numbers of the jobs that were dead-lettered. */
  readonly dead: ReadonlySet<number>
  readonly attempts: number
}

export function violations({ added, events, dead, attempts }: History): string[] {
  const byJob = Map.groupBy(events, ({ n }) => n)
  return added.flatMap(({ n, kind, runAtMs = 0 }) => {
    const all = byJob.get(n) ?? []
    const runs = all.filter(({ event }) => event !== 'confirmed')
    const confirmedMs = all.find(({ event }) => event === 'confirmed')?.timeMs
    const isAccepted = runs.some(({ event }) => event === 'accept')
    const mustFail = kind === 'failing' || kind === 'invalid'
    const problems = {
      'was lost': !isAccepted && !dead.has(n),
      'ran before it was due': runs.some(({ timeMs }) => timeMs < runAtMs),
      'ran after its completion was confirmed':
        confirmedMs !== undefined && runs.some(({ timeMs }) => timeMs > confirmedMs),
      // A job has far more attempts than the test injects faults, so faults alone cannot
      // dead-letter it.
      [`was dead-lettered after ${runs.length} of ${attempts} attempts`]: dead.has(n) && !mustFail,
    }
    return Object.keys(problems)
      .filter(problem => problems[problem])
      .map(problem => `job ${n} (${kind}) ${problem}`)
  })
}
