// How far something is that takes a while: a bar on a terminal, nothing elsewhere.

import { say } from './output.ts'

export interface Progress extends Disposable {
  /** So many of so many are done. */
  readonly moved: (done: number, total: number) => void
}

const barWidth = 30

/** As a shell tells that a process was ended by SIGINT. */
const interrupted = 130

/** What the cluster goes on with when Ctrl-C ends the command. */
export const movesGoOn =
  'what has begun to move goes on: see klamm reassign status, cancel and unthrottle'

/** `afterwards` is said when Ctrl-C ends the command. */
export function progressOf(what: string, afterwards?: string): Progress {
  const { stderr } = process
  const clear = (): void => {
    if (!stderr.isTTY) return
    stderr.cursorTo(0)
    stderr.clearLine(0)
  }
  const leave = (): void => {
    clear()
    if (afterwards !== undefined) say(afterwards)
    process.exit(interrupted)
  }
  process.once('SIGINT', leave)
  return {
    moved(done, total) {
      if (!stderr.isTTY) return
      clear()
      const full = Math.round((barWidth * done) / total)
      stderr.write(`${'━'.repeat(full).padEnd(barWidth, '╌')} ${what}: ${done} of ${total}`)
    },
    [Symbol.dispose]() {
      clear()
      process.off('SIGINT', leave)
    },
  }
}
