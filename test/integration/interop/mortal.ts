// Runs group members in child processes, for client libraries that otherwise run in this process.

import type { ChildProcessByStdio } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { spawn } from '@klamm/base/fixture'
import type { MortalMember, Seen } from './client.ts'

/**
 * One output line of a member process: its partitions, and the records that it has consumed since
 * the previous line.
 */
export interface MemberReport {
  readonly owned: readonly number[]
  readonly seen: readonly Seen[]
}

/** Like `client.join`, but in a child process. `client` is a client name in `mortal-member.ts`. */
export function joinElsewhere(
  client: string,
  brokers: readonly string[],
  ...place: readonly string[]
): MortalMember {
  const main = fileURLToPath(new URL('./mortal-member.ts', import.meta.url))
  const args = [main, client, brokers.join(','), ...place]
  return memberOf(spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] }))
}

/** Wraps a process that prints one `MemberReport` per line and leaves its group on SIGTERM. */
export function memberOf(child: ChildProcessByStdio<null, Readable, null>): MortalMember {
  const exited = once(child, 'exit')
  const seen: Seen[] = []
  let owned: readonly number[] = []
  createInterface(child.stdout).on('line', line => {
    const report = JSON.parse(line) as MemberReport
    owned = report.owned
    seen.push(...report.seen)
  })
  const end = (signal: NodeJS.Signals): void => void child.kill(signal)
  return {
    seen,
    owned: () => owned,
    async leave() {
      end('SIGTERM')
      await exited
    },
    die: () => end('SIGKILL'),
  }
}
