// Decides what a search has left untested, and how to close each gap.

import { type Dependency, isLoopback, locate, type Variables } from './dependencies.ts'
import type { Address } from './sockets.ts'

export interface Gap {
  /** The entry of `skip` that accepts it. */
  readonly subject: string
  readonly text: string
}

export interface Sightings {
  readonly dependencies: readonly Dependency[]
  readonly env: Variables
  /** What the service's processes connected to, and why that may be incomplete. */
  readonly peers: readonly Address[]
  readonly failure: string | undefined
  readonly detachedPid?: number | undefined
  readonly relayPorts: readonly number[]
  /** Those of the test cluster's schema registry, which is no dependency. */
  readonly registryPorts: readonly number[]
  /** The targets whose relays got a connection. */
  readonly targets: readonly string[]
}

export function connectionGaps(seen: Sightings): Gap[] {
  const isAt = (ports: readonly number[], { host, port }: Address): boolean =>
    isLoopback(host) && ports.includes(port)
  const gaps = seen.peers
    .filter(peer => !isAt([...seen.relayPorts, ...seen.registryPorts], peer))
    .map(peer => {
      const subject = `${peer.host.includes(':') ? `[${peer.host}]` : peer.host}:${peer.port}`
      const what = `the service's connection to ${subject} has no relay, so it got no fault`
      return { subject, text: `${what}. ${remedy(peer, subject, seen)}` }
    })
  if (seen.detachedPid !== undefined) {
    const text =
      `process ${seen.detachedPid} of the service has left its process group, so kill, freeze ` +
      'and term miss it, and it may still be running. Start it without detaching it'
    gaps.push({ subject: 'detached', text })
  }
  // Such as a container, whose processes belong to a daemon.
  const isElsewhere = seen.targets.length > 0 && !seen.peers.some(p => isAt(seen.relayPorts, p))
  const why = seen.failure ?? (isElsewhere ? 'it showed not even those to the relays' : undefined)
  if (why === undefined) return gaps
  const text = `the system cannot tell whether all the service's connections have a relay: ${why}`
  return [...gaps, { subject: 'connections', text }]
}

function remedy({ host, port }: Address, address: string, seen: Sightings): string {
  const named = seen.dependencies.find(each => each.port === port)
  if (named?.scheme === 'mongodb') {
    const cause = 'A MongoDB driver uses the address that a replica set names'
    return `${cause}: add directConnection=true to the query of ${named.variable}`
  }
  const fixed = (name: string): string =>
    `move the server to another port, and set relayPorts: { ${name}: ${port} }`
  if (named !== undefined && (!isLoopback(named.host) || isLoopback(host))) {
    const cause = `It goes around the relay of ${named.variable}`
    return `${cause}. If the service has that address elsewhere, ${fixed(named.variable)}`
  }
  const allow = isLoopback(host) ? '' : ', and its host to allowHosts if it is meant for tests'
  const hasAddress = ([name, value = '']: [string, string | undefined]): boolean => {
    if (value === `${port}`) return /PORT/i.test(name)
    const found = locate(value)
    return found?.port === port && isLoopback(found.host) === isLoopback(host)
  }
  const [variable] = Object.entries(seen.env).find(hasAddress) ?? []
  if (variable !== undefined)
    return `Add ${variable} to dependencies, or pass --dependency ${variable}${allow}`
  const line = `dependencies: { NAME: '${address}' }, or pass --dependency NAME=${address}`
  return `Add ${line}, with the service's variable and its form of the address${allow}. If it has none, ${fixed('NAME')}`
}

/** `faulted` has the targets of the faults that were injected, or that the options exclude. */
export function dependencyGaps(seen: Sightings, faulted: readonly string[]): Gap[] {
  return seen.dependencies
    .filter(({ variable }) => !faulted.includes(variable))
    .map(({ variable, scheme }) => {
      const hint = scheme === 'mongodb' ? '. A replica set needs directConnection=true' : ''
      const text = seen.targets.includes(variable)
        ? `${variable} got no fault, because its relay saw no request for the work${hint}`
        : `the service never connected to the address that it got for ${variable}`
      return { subject: variable, text }
    })
}

/** What the runs without faults have shown. */
export interface Observations {
  /** The topics whose end the service looked up, without committing that position. */
  readonly startsAtEnd: readonly string[]
  readonly passesWithoutWork: boolean
  /** The limit, if a run had more requests than are watched. */
  readonly watchedOnly: number | undefined
}

/** `skip` also omits the faults whose names contain a subject, so each is an unusual text. */
export function setUpGaps(seen: Sightings, observed: Observations): Gap[] {
  const gaps: Gap[] = observed.startsAtEnd.map(topic => ({
    subject: 'starts-at-end',
    text:
      `the service seems to start at the end of "${topic}", so a crash before a partition's ` +
      'first commit loses records; set fromBeginning or auto.offset.reset=earliest',
  }))
  const add = (subject: string, text: string): void => void gaps.push({ subject, text })
  if (observed.passesWithoutWork)
    add('check-without-act', 'check passes without act, so it cannot notice lost work')
  if (!seen.targets.includes('Kafka'))
    add('no-kafka', 'the service never connected to the address that it got for Kafka')
  if (seen.peers.some(({ host, port }) => isLoopback(host) && seen.registryPorts.includes(port)))
    add('schema-registry', 'the requests to the schema registry got no faults')
  if (observed.watchedOnly !== undefined) {
    const text = `only the first ${observed.watchedOnly} requests were watched; give act less work`
    add('too-many-requests', text)
  }
  return gaps
}

/** Neither a pass nor a failure holds for brokers that accept such a request. */
export function refusalGaps(refusals: Iterable<string>): Gap[] {
  return [...refusals].map(request => ({
    subject: 'refused-requests',
    text: `the service sent ${request}; update its Kafka client, or set the Kafka version in it`,
  }))
}

export function withWaiver({ subject, text }: Gap): string {
  return `${text}. To accept this gap, add '${subject}' to skip, or pass --skip '${subject}'`
}

/** The result has gone somewhere, also if no connection was seen. */
export const unseenResult: Gap = {
  subject: 'acknowledgements',
  text:
    'only acknowledgements got faults. If the result goes to a server, add it to dependencies; ' +
    'files, Unix sockets and very short connections are not seen',
}
