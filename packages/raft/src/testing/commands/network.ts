// `isolate id=1`: partitions node 1 from all other nodes. `join`: reconnects all nodes.

import type { Command } from './command.ts'

export const isolate: Command = (env, command) => env.isolate(command.number('id'))

export const join: Command = env => env.join()
