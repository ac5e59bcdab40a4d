// A command that works on a running cluster.

import type { Admin, Kafka } from '@klamm/client'
import { Command } from 'commander'
import { type GlobalOptions, withAdmin } from '../options.ts'

export interface Connection {
  readonly admin: Admin
  readonly globals: GlobalOptions
  readonly kafka: Kafka
}

export class AdminCommand extends Command {
  /** Like `action`, but connects first. Checks that need no cluster belong before `withAdmin`. */
  connected<Args extends unknown[]>(use: (to: Connection, ...args: Args) => Promise<void>): this {
    return this.action((...args) =>
      withAdmin(this, (admin, globals, kafka) => use({ admin, globals, kafka }, ...(args as Args))),
    )
  }
}
