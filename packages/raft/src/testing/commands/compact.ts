// `compact id=1`: takes a snapshot of the applied state and discards the log entries it covers.

import type { Command } from './command.ts'

export const compact: Command = (env, command) => {
  const { id, machine } = env.at(command.number('id'))
  env.touch(id.nodeId, node => node.compact(machine.index, machine.snapshot()))
}
