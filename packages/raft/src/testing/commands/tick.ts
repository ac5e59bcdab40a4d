// `tick ms=100`: advances time and ticks all nodes, or only those in `ids=(1,2)`. `steps=3` does
// this three times and delivers all packets after each step.

import type { Command } from './command.ts'

export const tick: Command = (env, command) => {
  const ms = command.number('ms')
  const steps = command.number('steps', 1)
  const isStable = command.has('steps')
  const all = env.nodes.map(({ id }) => id.nodeId)
  const ids = command.numbers('ids', all)
  for (let step = 0; step < steps; step++) {
    env.tick(env.nowMs + ms, ids)
    if (isStable) env.stabilize(all)
  }
}
