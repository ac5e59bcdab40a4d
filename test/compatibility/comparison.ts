// What the suites that compare two versions share: their flags, and their verdict.

import { Command, Option } from 'commander'

/** The version of this checkout in `--to`. */
export const today = 'today'

export interface ComparisonOptions {
  readonly from: readonly string[]
  readonly to: string
  readonly expect?: readonly string[]
}

export function comparisonCommand(name: string, releases: string[], from: string[]): Command {
  const later = [...releases, today]
  return new Command(name)
    .addOption(new Option('--from <releases...>', 'the releases').choices(releases).default(from))
    .addOption(new Option('--to <version>', 'the later version').choices(later).default(today))
    .option('--expect <patterns...>', 'pass only if each of these patterns matches a difference')
}

/** Prints the differences, and sets the exit code. */
export function conclude(differences: readonly string[], { expect }: ComparisonOptions): void {
  const matchOf = (pattern: string) => differences.find(text => RegExp(pattern, 's').test(text))
  const missed = expect?.filter(pattern => matchOf(pattern) === undefined)
  for (const text of expect?.flatMap(each => matchOf(each) ?? []) ?? differences) console.log(text)
  for (const pattern of missed ?? []) console.log(`no difference matches ${pattern}`)
  const hasFailed = (missed ?? differences).length > 0
  console.log(`${hasFailed ? 'FAILED' : 'ok'}: ${differences.length} differences`)
  process.exitCode = Number(hasFailed)
}
