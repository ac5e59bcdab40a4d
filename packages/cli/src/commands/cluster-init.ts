// klamm cluster init: lets waiting, empty instances found their cluster.

import { Command } from 'commander'
import type { GlobalOptions } from '../options.ts'
import { printFields } from '../output.ts'

export function initCommand(): Command {
  return new Command('init')
    .description('create a new, empty cluster of the waiting instances, once, at the first deploy')
    .action(async (_options: object, command: Command) => {
      const { atTarget } = await import('../target.ts')
      await atTarget(command, init)
    })
}

async function init(options: GlobalOptions): Promise<void> {
  const { addressesIn, guestEnv, loginForPeerPort } = await import('../peer-client.ts')
  const { peerLoginOf } = await import('../peer-login.ts')
  const { initCluster } = await import('@klamm/node/join/init-cluster')
  const { brokers, timeout } = options
  const given = options.peers ?? peerLoginOf({})
  const login = await loginForPeerPort(brokers, given.source === undefined ? undefined : given)
  const env = await guestEnv(login ?? given)
  const { signal } = new AbortController()
  const clusterId = await initCluster(env, addressesIn(brokers), timeout * 1_000, signal)
  printFields(options, { clusterId })
}
