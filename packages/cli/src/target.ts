// Decides whether a command connects to a client listener or to the peer ports, and with what.

import { addressText } from '@klamm/base/env'
import { type Command, InvalidArgumentError } from 'commander'
import { warn } from './config-file.ts'
import { PeerPortFound } from './connect.ts'
import type { GlobalOptions } from './options.ts'
import { brokerCredentialsVariable } from './variables.ts'

/**
 * The commands on an application's data. Those on a cluster, such as `cluster health --wait`, must
 * not take the development broker for one that is down or still starting.
 */
const workspaceCommands = /^(queue|console|subscription|topic|group|produce|consume|explain|txn)$/

/**
 * Runs `attempt`, which must begin with `connect`, with the options that the command connects with.
 * Runs it a second time if the addresses of -b turn out to be peer ports.
 */
export async function atTarget<Options extends GlobalOptions, T>(
  command: Command,
  attempt: (options: Options) => Promise<T>,
): Promise<T> {
  await using cleanup = new AsyncDisposableStack()
  let options = await firstChoice(command, command.optsWithGlobals<Options>())
  const isDefault =
    command.getOptionValueSourceWithGlobals('brokers') === 'default' &&
    (options.peers ?? options.commandConfig) === undefined
  let group = command
  while (group.parent?.parent) group = group.parent
  if (isDefault && workspaceCommands.test(group.name())) {
    const { workspaceTarget } = await import('./workspace-target.ts')
    const found = await workspaceTarget(options, cleanup)
    if (found.brokers !== undefined && !['queue', 'console'].includes(group.name()))
      warn(`nothing listens at ${options.brokers}: using .klamm-dev of this workspace`)
    options = await firstChoice(command, { ...options, ...found })
  }
  try {
    return await attempt(options)
  } catch (error) {
    if (!(error instanceof PeerPortFound)) throw error
    return await attempt({ ...options, peers: error.login })
  }
}

async function firstChoice<Options extends GlobalOptions>(
  command: Command,
  options: Options,
): Promise<Options> {
  const sourceOf = (name: keyof GlobalOptions) => command.getOptionValueSourceWithGlobals(name)
  const { commandConfig, dataDirectory, brokerConfig, peersSecretFile, timeout } = options
  const hasPeerFlag =
    sourceOf('peersSecretFile') === 'cli' || (brokerConfig ?? dataDirectory) !== undefined
  if (hasPeerFlag && sourceOf('commandConfig') === 'cli') {
    throw new InvalidArgumentError(
      '--command-config is for a client listener, and cannot be combined with ' +
        '--peers-secret-file, --broker-config or --data-directory',
    )
  }
  if (dataDirectory !== undefined && sourceOf('brokers') === 'cli')
    throw new InvalidArgumentError('--data-directory and -b must not both be given')
  if (commandConfig !== undefined && !hasPeerFlag) return options
  const isAsked = hasPeerFlag || !!(peersSecretFile || process.env.KLAMM_PEERS_SECRET)
  const hasAddress = sourceOf('brokers') !== 'default'
  const isBesideBroker = !!(brokerCredentialsVariable() ?? process.env.KLAMM_BROKER_JOIN)
  // With only the broker's variables, -b may well be a client listener, so that is tried first.
  if (!isAsked && (hasAddress || !isBesideBroker)) return options
  const peers = (await import('./peer-login.ts')).peerLoginOf(options)
  if (dataDirectory !== undefined) {
    const { peerPortOf } = await import('@klamm/cluster/internal/service/sharing/owner-address')
    const { address, portSecret } = await peerPortOf(dataDirectory, timeout * 1_000)
    if (portSecret === undefined) return { ...options, brokers: address, peers }
    // A private broker has no peer credentials, so any in the environment are another cluster's.
    const own = { addresses: peers.addresses, tls: undefined, source: undefined, portSecret }
    return { ...options, brokers: address, peers: own }
  }
  const brokers = hasAddress ? options.brokers : peers.addresses.map(addressText).join(',')
  return { ...options, brokers, peers }
}
