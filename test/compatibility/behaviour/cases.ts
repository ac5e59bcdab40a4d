// The cases that two versions run, and what a program has seen in one.

/** The folders of `test/simulation` whose generators are used. */
type Generator = 'steps' | 'steps/exact' | 'admission'

export interface Case {
  readonly generator: Generator
  readonly seed: number
  readonly api?: 'queue' | 'definition'
  readonly replay?: 'exact'
  /** Whether the generated programs must do without the features that 0.6.0 has added. */
  readonly isBeforeExact: boolean
  /** The worker options that give the earlier release's result where two releases conflict. */
  readonly restoring?: object | undefined
}

/** Lines in no order, by the name of a job or of a program's step. */
export type Seen = Record<string, string[]>

export function casesOf(seed: number, isBeforeExact: boolean): Case[] {
  const [api, other] =
    seed % 2 ? (['queue', 'definition'] as const) : (['definition', 'queue'] as const)
  const common = { seed, isBeforeExact }
  const all: Case[] = [
    { generator: 'admission', ...common },
    { generator: 'steps', api: other, ...common },
    { generator: 'steps/exact', api, ...common },
    { generator: 'steps/exact', api: other, replay: 'exact', ...common },
  ]
  return all.filter(({ replay }) => !isBeforeExact || replay === undefined)
}

/** The lines that only `before` has, with `-`, and those that only `after` has, with `+`. */
export function changesOf(before: readonly string[] = [], after: readonly string[] = []): string[] {
  const added = [...after]
  const removed: string[] = []
  for (const line of before) {
    if (added.includes(line)) added.splice(added.indexOf(line), 1)
    else removed.push(line)
  }
  return [...removed.map(line => `- ${line}`), ...added.map(line => `+ ${line}`)]
}
