// Finds the peer address of an instance whose settings leave it open.

import { BlockList, isIPv6 } from 'node:net'
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os'
import { type Clock, ConfigError, waitAtMost } from '@klamm/base/env'
import { isWildcard, nodeClock, SocketNetwork } from '@klamm/base/node'
import type { TcpAddress } from '../peers/guest.ts'
import type { BrokerSettings } from '../settings/broker-settings.ts'
import { currentAddresses, type ResolveAll, systemResolve } from './addresses.ts'

type Interface = Pick<NetworkInterfaceInfo, 'address' | 'cidr' | 'internal'>

export interface Machine {
  readonly interfaces: readonly Interface[]
  /** The address that the platform names as the one in its private network. */
  readonly privateAddress: string | undefined
  readonly resolve: ResolveAll
  readonly clock: Clock
}

/**
 * In ms: how long one lookup of the names in `join` may take, and how long and how often they are
 * looked up while they have no address and the machine has addresses of both IP families.
 */
const lookupMs = { one: 2_000, all: 15_000, pause: 250 }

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
  const host = await findOwnHost(join, {
    interfaces: Object.values(networkInterfaces()).flatMap(each => each ?? []),
    privateAddress: process.env.FLY_PRIVATE_IP,
    resolve: systemResolve,
    clock: nodeClock,
  })
  if (host === undefined) {
    throw new ConfigError(
      'peers.advertise is required, because this machine has no network address: set it to the ' +
        'host:port at which the other instances reach this one',
    )
  }
  return { ...settings, peers: { ...peers, advertised: { ...peers.advertised, host } } }
}

/**
 * A broker keeps the address for as long as it runs, and a platform lists the first instance in DNS
 * only some seconds after its start. So this waits where a guess could be of the wrong IP family.
 */
export async function findOwnHost(
  join: readonly TcpAddress[],
  machine: Machine,
): Promise<string | undefined> {
  const { interfaces, privateAddress, clock } = machine
  const external = interfaces.filter(each => !each.internal && isUsable(each))
  const hasBothFamilies = new Set(external.map(({ address }) => isIPv6(address))).size > 1
  const endMs = clock.monotonicMs() + lookupMs.all
  for (;;) {
    const others = await hostsOf(join, machine)
    if (others.length > 0) return ownHost(interfaces, others)
    if (external.some(({ address }) => address === privateAddress)) return privateAddress
    const mayLearn = hasBothFamilies && join.length > 0 && clock.monotonicMs() < endMs
    if (!mayLearn) return ownHost(interfaces, [])
    await clock.sleep(lookupMs.pause)
  }
}

async function hostsOf(
  join: readonly TcpAddress[],
  { resolve, clock }: Machine,
): Promise<string[]> {
  const found = (await waitAtMost(currentAddresses(join, resolve), clock, lookupMs.one)) ?? []
  return found.map(({ host }) => host)
}

/**
 * Prefers an address that `join` names, then one in the same subnet as another instance, then one
 * of the same IP family.
 */
export function ownHost(own: readonly Interface[], others: readonly string[]): string | undefined {
  const usable = own.filter(isUsable)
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

function isUsable({ address }: Interface): boolean {
  return !/^(?:fe80:|169\.254\.)/i.test(address)
}

function isInSubnet(host: string, { address, cidr }: Interface): boolean {
  if (cidr === null || isIPv6(host) !== isIPv6(address)) return false
  const family = isIPv6(host) ? 'ipv6' : 'ipv4'
  const subnet = new BlockList()
  subnet.addSubnet(address, Number(cidr.split('/')[1]), family)
  return subnet.check(host, family)
}
