// The type of a Raft script command: a function of the script environment and the arguments.

import type { ScriptCommand } from '@klamm/base/testing'
import { describeRefusal } from '../../describe.ts'
import type { Refused } from '../../results.ts'
import type { PacketFilter, ScriptEnv } from '../script-env.ts'

export type Command = (env: ScriptEnv, command: ScriptCommand) => void

/** Builds a filter from the optional arguments `from=`, `to=` and `kind=`. */
export function packetFilter(command: ScriptCommand): PacketFilter {
  return {
    ...(command.has('from') ? { from: command.number('from') } : {}),
    ...(command.has('to') ? { to: command.number('to') } : {}),
    ...(command.has('kind') ? { kind: command.string('kind') } : {}),
  }
}

/** If the node rejected a request, prints the reason. */
export function sayRefusal(env: ScriptEnv, result: { ok: true } | Refused<string>): void {
  if (!result.ok) env.say(describeRefusal(result))
}
