// `drop to=3`: drops the matching packets (from=, to=, kind=), or all packets if no filter is
// given.

import { type Command, packetFilter } from './command.ts'

export const drop: Command = (env, command) => {
  env.say(`lost ${env.take(packetFilter(command)).length} packets`)
}
