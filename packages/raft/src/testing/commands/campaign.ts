// `campaign id=1`: node 1 starts an election now.

import type { Command } from './command.ts'

export const campaign: Command = (env, command) => {
  env.touch(command.number('id'), node => node.campaign())
}
