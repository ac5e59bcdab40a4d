// The interop suite as a table with one cell per client and behaviour, run against one cluster.

import { behaviours } from './behaviours.ts'
import type { InteropClient } from './client.ts'
import { foreignTransactions } from './foreign-transactions.ts'
import { javaShareScenarios } from './java-share.ts'
import { openKlamm } from './klamm.ts'
import { librdkafkaGroup } from './librdkafka.ts'
import { openPlatformatic } from './platformatic.ts'
import { queueScenarios } from './queue-scenarios.ts'
import { shareScenarios } from './share-scenarios.ts'
import type { Site } from './site.ts'
import { transactionScenarios } from './transaction-scenarios.ts'
import { whatIsMissing } from './unsupported.ts'

export interface Cell {
  readonly client: string
  readonly behaviour: string
  /**
   * Runs the check, and rejects if it fails. Resolves with the missing feature if the cluster does
   * not support the behaviour.
   */
  readonly run: () => Promise<string | undefined>
}

/** Returns one cell for each behaviour and each client that supports it. */
export function cellsOf(site: Site, clients: readonly InteropClient[]): Cell[] {
  const klamm = openKlamm(site.brokers)
  const other = openPlatformatic(site.brokers)
  return behaviours.flatMap(({ name, isOffered, check }) => {
    const able = clients.filter(client => isOffered?.(client) !== false)
    return able.map(client => {
      const witness = client.name === klamm.name ? other : klamm
      const run = (): Promise<string | undefined> =>
        whatIsMissing(() => check(site, client, witness))
      return { client: client.name, behaviour: name, run }
    })
  })
}

export function librdkafkaCellOf(site: Site): Cell {
  const run = () => whatIsMissing(() => librdkafkaGroup(site))
  return { client: 'librdkafka', behaviour: 'a KIP-848 group shared with @klamm/client', run }
}

/** Returns the cells for the transaction scenarios of these clients. */
export function transactionCellsOf(site: Site, clients: readonly string[]): Cell[] {
  return [...transactionScenarios, ...foreignTransactions]
    .filter(({ client }) => clients.includes(client))
    .map(({ client, name, check }) => ({
      client,
      behaviour: name,
      run: () =>
        whatIsMissing(async () => {
          await site.demand('EndTxn')
          await check(site)
        }),
    }))
}

/**
 * Returns the cells for the share consumer and queues of @klamm/client, or for Kafka's share group
 * tools.
 */
export function shareCellsOf(site: Site, client: 'klamm' | 'java' = 'klamm'): Cell[] {
  const scenarios =
    client === 'java' ? javaShareScenarios : { ...shareScenarios, ...queueScenarios }
  return Object.entries(scenarios).map(([behaviour, check]) => ({
    client,
    behaviour,
    run: () =>
      whatIsMissing(async () => {
        await site.demand('ShareFetch')
        await check(site)
      }),
  }))
}
