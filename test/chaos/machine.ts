// Sets up emulated hosts on this machine, and reports which kinds of fault it supports.

import { join } from 'node:path'
import type { BrokerNetwork } from './broker-network.ts'
import type { BrokerHost } from './broker-processes.ts'
import { Disk } from './disk.ts'
import type { Ability } from './fault.ts'
import { compileIllHost, IllHost } from './ill-host.ts'
import { Links } from './links.ts'
import { isOwnMachine } from './own-machine.ts'
import { Wires } from './wires.ts'

export interface Machine {
  readonly hosts: readonly BrokerHost[]
  readonly network: BrokerNetwork
  readonly can: ReadonlySet<Ability>
}

/** For each missing capability, the reason to print when a fault is skipped. */
export const missing: Readonly<Record<Ability, string>> = {
  delay: 'only --network proxies can hold packets back',
  lose: 'losing packets takes --network wires: Linux, namespaces and tc with bpf',
  disk: 'disks of their own take root, loop devices and mkfs.ext4',
  host: 'ill hosts take Linux and a C compiler (cc)',
}

/**
 * Uses the requested kind of `network`, or by default the best one available. Throws if the
 * requested kind is not available.
 */
export function prepareMachine(
  directory: string,
  brokerIds: readonly number[],
  network: 'wires' | 'proxies' | undefined,
): Machine {
  const library = compileIllHost(directory)
  const hosts = brokerIds.map((brokerId): BrokerHost => {
    const place = join(directory, `broker-${brokerId}`)
    const illHost = library === undefined ? undefined : new IllHost(library, `${place}.host`)
    return { brokerId, illHost, disk: isOwnMachine ? Disk.mount(place) : undefined }
  })
  const links = networkOf(brokerIds, network)
  const can = new Set<Ability>([links.can])
  if (library !== undefined) can.add('host')
  if (hosts.every(({ disk }) => disk !== undefined)) can.add('disk')
  return { hosts, network: links, can }
}

function networkOf(
  brokerIds: readonly number[],
  wanted: 'wires' | 'proxies' | undefined,
): BrokerNetwork {
  if (wanted === 'proxies' || (wanted === undefined && !isOwnMachine)) return new Links()
  try {
    return new Wires(brokerIds)
  } catch (error) {
    if (wanted === 'wires') throw error
    return new Links()
  }
}
