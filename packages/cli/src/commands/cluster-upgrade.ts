// klamm cluster upgrade.

import type { FeatureDescription } from '@klamm/client'
import { KafkaError } from '@klamm/client'
import { describeFeatures, newestLevel } from '@klamm/client/internal'
import type { Command } from 'commander'
import { printStatus } from '../output.ts'
import { AdminCommand } from './admin-command.ts'

interface Broker {
  /** Its id and address. */
  readonly label: string
  readonly features: readonly FeatureDescription[]
}

interface Plan {
  /** The highest levels that any broker supports. */
  readonly updates: { readonly name: string; readonly level: number }[]
  /** Names the brokers that lack them. */
  readonly blocked: string[]
}

export function upgradeCommand(): Command {
  return new AdminCommand('upgrade')
    .description('finalize feature levels after a rolling upgrade; cannot be undone')
    .connected(async ({ admin, kafka }) => {
      await using core = kafka.core()
      const asked = (await admin.describeCluster()).brokers.map(({ brokerId, host, port }) =>
        describeFeatures(core, { timeoutMs: 5_000 }, brokerId).then(
          features => ({ label: `broker ${brokerId} (${host}:${port})`, features }),
          // The controller refuses a level that such a broker lacks, and names the broker.
          () => [],
        ),
      )
      const brokers = (await Promise.all(asked)).flat()
      if (brokers.length === 0)
        brokers.push({ label: 'the broker', features: await admin.describeFeatures() })
      const { updates, blocked } = planUpgrade(brokers)
      if (blocked.length > 0) {
        const remedy = 'finish the deploy or remove those brokers, and run this command again'
        throw new KafkaError('INVALID_UPDATE_VERSION', `${blocked.join('; ')}; ${remedy}`)
      }
      if (updates.length > 0) await admin.updateFeatures({ updates })
      const changes = updates.map(({ name, level }) => `${name} upgraded to ${level}`)
      const isKlamm = brokers.some(each => supportedBy(each, 'klamm.version') > 0)
      const newer = isKlamm ? blockersOf(brokers, 'klamm.version', newestLevel) : []
      printStatus([...changes, ...newer].join(', ') || 'all features are up to date')
    })
}

export function planUpgrade(brokers: readonly Broker[]): Plan {
  const plan: Plan = { updates: [], blocked: [] }
  const all = brokers.flatMap(({ features }) => features)
  for (const name of new Set(all.map(each => each.name))) {
    const level = Math.max(...brokers.map(each => supportedBy(each, name)))
    if (all.some(each => each.name === name && each.level >= level)) continue
    plan.updates.push({ name, level })
    plan.blocked.push(...blockersOf(brokers, name, level))
  }
  return plan
}

function blockersOf(brokers: readonly Broker[], name: string, level: number): string[] {
  const older = brokers.filter(each => supportedBy(each, name) < level).map(({ label }) => label)
  return older.length === 0 ? [] : [`${name} ${level} needs a newer release on ${older.join(', ')}`]
}

function supportedBy({ features }: Broker, name: string): number {
  return features.find(each => each.name === name)?.supported?.max ?? 0
}
