// Progress of a long operation: a bar on a terminal, no output otherwise.

import { sigintExitCode } from './exit-codes.ts'
import { printStatus } from './output.ts'

export interface Progress extends Disposable {
  /** Reports that `done` of `total` items are complete. */
  readonly moved: (done: number, total: number) => void
  /** Prints a line in the place of the bar. */
  readonly note: (line: string) => void
}

const barWidth = 30

/**
 * The notice printed if the user presses Ctrl-C during a reassignment. The reassignment itself
 * continues in the cluster.
 */
export const reassignmentsContinueNotice =
  'the reassignments continue in the cluster; manage them with `klamm reassign status`, ' +
  '`cancel` and `unthrottle`'

/**
 * Creates a progress bar labelled `what`. If Ctrl-C interrupts the command, the text `afterwards`
 * is printed before the process exits.
 */
export function progressOf(what: string, afterwards?: string): Progress {
  const bar = barOf(what)
  const leave = (): void => {
    bar[Symbol.dispose]()
    if (afterwards !== undefined) printStatus(afterwards)
    process.exit(sigintExitCode)
  }
  process.once('SIGINT', leave)
  return {
    ...bar,
    [Symbol.dispose]() {
      bar[Symbol.dispose]()
      process.off('SIGINT', leave)
    },
  }
}

/** For a command that handles Ctrl-C itself. */
export function barOf(what: string): Progress {
  const { stderr } = process
  const clear = (): void => {
    if (!stderr.isTTY) return
    stderr.cursorTo(0)
    stderr.clearLine(0)
  }
  return {
    moved(done, total) {
      if (!stderr.isTTY) return
      clear()
      const full = Math.round((barWidth * done) / total)
      stderr.write(`${'━'.repeat(full).padEnd(barWidth, '╌')} ${what}: ${done} of ${total}`)
    },
    note(line) {
      clear()
      printStatus(line)
    },
    [Symbol.dispose]: clear,
  }
}
