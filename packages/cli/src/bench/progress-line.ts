// The progress line of `klamm bench`, which is shown only if stderr is a terminal.

import { counted } from '../output.ts'
import type { BenchOptions } from './bench-options.ts'
import { formatNumber, throughputText } from './figures-text.ts'
import type { TimelinePoint } from './totals.ts'

export interface ProgressLine {
  clear(): void
  /** Names what the round is doing outside of its load. */
  note(text: string): void
  show(point: TimelinePoint): void
}

/** `round` counts from 0. */
export function progressLine(options: BenchOptions, round: number): ProgressLine {
  const { stderr } = process
  const write = (text: string): void => {
    if (!stderr.isTTY) return
    stderr.cursorTo(0)
    stderr.clearLine(0)
    // Keep the progress line within the terminal's width: a wrapped line could not be cleared.
    stderr.write(text.slice(0, (stderr.columns || 80) - 1))
  }
  const note = (...texts: (string | false | undefined)[]): void => {
    const rate = options.sweep && `--rate ${options.rate}`
    const rounds = options.rounds > 1 && `round ${round + 1}/${options.rounds}`
    write([rate, rounds, ...texts].filter(Boolean).join(', '))
  }
  const totalSeconds = formatNumber((options.warmUp + options.duration) / 1_000)
  let errors = 0
  note(options.age === undefined ? 'preparing' : 'ageing the queue')
  return {
    clear: () => write(''),
    note,
    show(point) {
      errors += point.errors
      note(
        `${formatNumber(point.seconds)}/${totalSeconds} s${point.isWarmUp ? ' (warm-up)' : ''}`,
        throughputText(options, point),
        point.latencyMs && `p99 ${formatNumber(point.latencyMs.p99)} ms`,
        errors > 0 && counted(errors, 'error'),
      )
    },
  }
}
