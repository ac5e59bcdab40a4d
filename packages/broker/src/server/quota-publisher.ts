// Keeps the broker's client and connection quotas in sync with the metadata.

import type { Clock } from '@klamm/base/env'
import { type BrokerLayers, brokerValue } from '../config/effective.ts'
import { numberOf } from '../config/topic-config.ts'
import {
  type MetadataChanges,
  maxClientIdLength,
  type QuotaEntityPart,
  type QuotasImage,
} from '../metadata/index.ts'
import type { MetadataPublisher } from '../metadata/publisher.ts'
import type { ClientQuotaUsage } from '../quota/client-quota-usage.ts'
import { ClientQuotas, type EntityName, type TotalRates } from '../quota/client-quotas.ts'
import { ConnectionRates } from '../quota/connection-rates.ts'

export class QuotaPublisher implements MetadataPublisher {
  readonly name = 'client quotas'
  readonly #clock: Clock
  readonly #clients: ClientQuotas
  readonly #connections: ConnectionRates

  readonly #layers: () => BrokerLayers
  #total: TotalRates = { produced: undefined, fetched: undefined }

  /** `windowSeconds` is the quota window; `layers` returns the current broker configs. */
  constructor(
    clock: Clock,
    windowSeconds: number,
    layers: () => BrokerLayers,
    mutationWindowSeconds = windowSeconds,
  ) {
    this.#clock = clock
    this.#layers = layers
    this.#clients = new ClientQuotas(windowSeconds, mutationWindowSeconds)
    this.#connections = new ConnectionRates(windowSeconds)
  }

  publish({ before, after }: Pick<MetadataChanges, 'before' | 'after'>): void {
    this.#updateBrokerLimits()
    const { quotas } = after
    if (quotas === before.quotas) return
    if (quotas.isEmpty) {
      this.#clients.update(undefined)
      this.#connections.update(undefined)
      return
    }
    this.#clients.update((user, clientId) => {
      return quotas.of([...part('user', user), ...part('client-id', clientId)])
    })
    this.#connections.update(host => connectionRate(quotas, host))
  }

  /** Updates the broker-wide ingress and egress limits. */
  #updateBrokerLimits(): void {
    const layers = this.#layers()
    const rate = (name: string): number | undefined => {
      const perSecond = numberOf(brokerValue(name, layers) ?? '')
      return perSecond < 0 ? undefined : perSecond
    }
    const produced = rate('max.ingress.bytes.per.second')
    const fetched = rate('max.egress.bytes.per.second')
    if (produced === this.#total.produced && fetched === this.#total.fetched) return
    this.#total = { produced, fetched }
    this.#clients.setTotalRates(this.#total, this.#clock.monotonicMs())
  }

  /**
   * Returns the object that tracks a client's quota usage; undefined if no quota is set. A client
   * id longer than `maxClientIdLength` is treated as the empty id.
   */
  accountOf(user: string, clientId: string | null, alias?: string): ClientQuotaUsage | undefined {
    if (!this.#clients.hasQuotas) return undefined
    const name = clientId === null || clientId.length > maxClientIdLength ? '' : clientId
    return this.#clients.usageOf(user, name, this.#clock.monotonicMs(), alias)
  }

  /** Whether to accept a new connection now. `maxRate` is the broker-wide limit. */
  admits(host: string, maxRate: number): boolean {
    return this.#connections.admit(host, maxRate, this.#clock.monotonicMs())
  }
}

function part(type: QuotaEntityPart['type'], name: EntityName): readonly QuotaEntityPart[] {
  return name === undefined ? [] : [{ type, name: name ?? undefined }]
}

function connectionRate(quotas: QuotasImage, host: string): number | undefined {
  const key = 'connection_creation_rate'
  return quotas.of(part('ip', host)).get(key) ?? quotas.of(part('ip', null)).get(key)
}
