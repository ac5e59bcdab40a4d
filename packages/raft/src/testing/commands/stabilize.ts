// `stabilize`: delivers packets until none is in flight. `stabilize nodes=(1,2)` delivers only the
// packets between these nodes; the others stay in flight.

import type { Command } from './command.ts'

export const stabilize: Command = (env, command) => {
  const all = env.nodes.map(({ id }) => id.nodeId)
  env.stabilize(command.numbers('nodes', all))
}
