// Finds the peer port of the broker that runs on a data directory, for the command line.

import { addressText, ConfigError, Deadline } from '@klamm/base/env'
import { localHostOf, nodeClock } from '@klamm/base/node'
import { OwnerLink } from './owner-link.ts'
import { readContact } from './owner-lock.ts'

interface PeerPort {
  /** As `host:port`. */
  readonly address: string
  readonly portSecret: string | undefined
}

/** Rejects with ConfigError. */
export async function peerPortOf(directory: string, timeoutMs: number): Promise<PeerPort> {
  const contact = readContact(directory)
  using deadline = new Deadline(nodeClock, timeoutMs, 'the owner')
  const link = contact && (await OwnerLink.open(contact, () => {}, deadline.signal))
  link?.close()
  const listen = link?.status.addresses?.listen
  if (listen !== undefined) {
    const address = addressText({ ...listen, host: localHostOf(listen.host) })
    return { address, portSecret: contact?.portSecret }
  }
  throw new ConfigError(
    `no process that this user can reach runs startBroker on ${directory}: start the service, ` +
      'or give the address of a broker with -b',
  )
}
