// Finds the peer address of an instance whose settings leave it open.

import { BlockList, isIPv6 } from 'node:net'
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os'
import { ConfigError, waitAtMost } from '@klamm/base/env'
import { isWildcard, nodeClock, SocketNetwork } from '@klamm/base/node'
import type { TcpAddress } from '../peers/guest.ts'
import type { BrokerSettings } from '../settings/broker-settings.ts'
import { currentAddresses } from './addresses.ts'

type Interface = Pick<NetworkInterfaceInfo, 'address' | 'cidr' | 'internal'>

/** How long the names in `join` may take to resolve before they are ignored, in ms. */
const lookupMs = 2_000

/** Replaces an advertised wildcard with this machine's address, and port 0 with a free port. */
export async function withOwnAddress(settings: BrokerSettings): Promise<BrokerSettings> {
  const { join = [], peers } = settings
  if (peers.listen.port === 0) {
    const probe = await new SocketNetwork().listen(peers.listen, stream => stream.end())
    await probe.close()
    const address = probe.address as TcpAddress
    return { ...settings, peers: { ...peers, listen: address, advertised: address } }
  }
  if (!isWildcard(peers.advertised.host)) return settings
  const others = (await waitAtMost(currentAddresses(join), nodeClock, lookupMs)) ?? []
  const own = Object.values(networkInterfaces()).flatMap(each => each ?? [])
  const host = ownHost(
    own,
    others.map(other => other.host),
  )
  if (host === undefined) {
    throw new ConfigError(
      'peers.advertise is required, because this machine has no network address: set it to the ' +
        'host:port at which the other instances reach this one',
    )
  }
  return { ...settings, peers: { ...peers, advertised: { ...peers.advertised, host } } }
}

/**
 * Prefers an address that `join` names, then one in the same subnet as another instance, then one
 * of the same IP family.
 */
export function ownHost(own: readonly Interface[], others: readonly string[]): string | undefined {
  const usable = own.filter(({ address }) => !/^(?:fe80:|169\.254\.)/i.test(address))
  const external = usable.filter(({ internal }) => !internal)
  const preferring = (candidates: readonly Interface[]): Interface | undefined =>
    candidates.find(({ address }) => others.includes(address)) ??
    candidates.find(each => others.some(other => isInSubnet(other, each)))
  const isRemote = others.some(
    other => !usable.some(each => each.internal && isInSubnet(other, each)),
  )
  const wantsIPv6 = others.length > 0 && others.every(other => isIPv6(other))
  const chosen =
    preferring(isRemote ? external : usable) ??
    external.find(({ address }) => isIPv6(address) === wantsIPv6) ??
    external[0]
  return chosen?.address
}

function isInSubnet(host: string, { address, cidr }: Interface): boolean {
  if (cidr === null || isIPv6(host) !== isIPv6(address)) return false
  const family = isIPv6(host) ? 'ipv6' : 'ipv4'
  const subnet = new BlockList()
  subnet.addSubnet(address, Number(cidr.split('/')[1]), family)
  return subnet.check(host, family)
}
