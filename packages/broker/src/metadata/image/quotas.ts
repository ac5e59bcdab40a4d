// The client quotas in a metadata image (KIP-546), for users, client ids and IP addresses.

import type { ClientQuotaRecord, MetadataRecord, QuotaEntityPart } from '../records/records.ts'
import { quotaBytes } from './image-bytes.ts'
import { PersistentMap } from './persistent-map.ts'

/** The quotas of one entity, such as a user or a client id. `limits` is never empty. */
export interface EntityQuotas {
  /**
   * The parts that identify the entity (user, client id, IP address), in the order of
   * `quotaEntityTypes`.
   */
  readonly entity: readonly QuotaEntityPart[]
  /** The quota values by their Kafka name, for example `producer_byte_rate`. */
  readonly limits: ReadonlyMap<string, number>
}

const noQuotas: ReadonlyMap<string, number> = new Map()

export class QuotasImage {
  static readonly empty = new QuotasImage(PersistentMap.empty(({ entity }) => quotaBytes(entity)))

  readonly #byEntity: PersistentMap<EntityQuotas>

  constructor(byEntity: PersistentMap<EntityQuotas>) {
    this.#byEntity = byEntity
  }

  get bytes(): number {
    return this.#byEntity.bytes
  }

  get isEmpty(): boolean {
    return this.#byEntity.size === 0
  }

  /** The quotas set on exactly this entity, whose parts must be in `quotaEntityTypes` order. */
  of(entity: readonly QuotaEntityPart[]): ReadonlyMap<string, number> {
    return this.#byEntity.get(keyOf(entity))?.limits ?? noQuotas
  }

  /** All quotas, sorted by entity. */
  all(): EntityQuotas[] {
    return this.#byEntity.sortedValues()
  }

  with(changes: ReadonlyMap<string, EntityQuotas | undefined>): QuotasImage {
    return changes.size === 0 ? this : new QuotasImage(this.#byEntity.with(changes))
  }

  /** Returns the metadata records that rebuild these quotas, sorted by entity and quota name. */
  toRecords(): MetadataRecord[] {
    return this.all().flatMap(({ entity, limits }) =>
      [...limits.keys()].sort().map((key): MetadataRecord => {
        return { kind: 'clientQuota', entity, key, value: limits.get(key) }
      }),
    )
  }
}

export class QuotasDelta {
  readonly #image: QuotasImage
  readonly #changed = new Map<string, { entity: readonly QuotaEntityPart[]; limits: Limits }>()

  constructor(image: QuotasImage) {
    this.#image = image
  }

  replay({ entity, key, value }: ClientQuotaRecord): void {
    const entityKey = keyOf(entity)
    const own = this.#changed.getOrInsertComputed(entityKey, () => ({
      entity,
      limits: new Map(this.#image.of(entity)),
    }))
    if (value === undefined) own.limits.delete(key)
    else own.limits.set(key, value)
  }

  apply(): QuotasImage {
    const changes = new Map<string, EntityQuotas | undefined>()
    for (const [key, quotas] of this.#changed) {
      changes.set(key, quotas.limits.size === 0 ? undefined : quotas)
    }
    return this.#image.with(changes)
  }
}

type Limits = Map<string, number>

function keyOf(entity: readonly QuotaEntityPart[]): string {
  return JSON.stringify(entity.map(({ type, name }) => [type, name ?? null]))
}
