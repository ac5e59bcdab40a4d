// The dynamic configs in a metadata image: the values that were set at run time for topics, brokers
// and other resources.

import type { ConfigRecord, ConfigResourceType, MetadataRecord } from '../records/records.ts'
import { configsBytes } from './image-bytes.ts'
import { type MapDifference, PersistentMap } from './persistent-map.ts'

/** The values that were set for one resource; never empty. */
export interface ResourceConfigs {
  readonly type: ConfigResourceType
  /**
   * The resource's name. For a broker resource, this is the broker id, or the empty string for the
   * cluster-wide default.
   */
  readonly name: string
  readonly values: ReadonlyMap<string, string>
}

const noConfigs: ReadonlyMap<string, string> = new Map()

export class ConfigsImage {
  static readonly empty = new ConfigsImage(
    PersistentMap.empty(({ name, values }) => configsBytes(name, values)),
  )

  readonly #byResource: PersistentMap<ResourceConfigs>

  constructor(byResource: PersistentMap<ResourceConfigs>) {
    this.#byResource = byResource
  }

  get bytes(): number {
    return this.#byResource.bytes
  }

  /** The configs set for the resource; empty if there are none. */
  of(type: ConfigResourceType, name: string): ReadonlyMap<string, string> {
    return this.#byResource.get(keyOf(type, name))?.values ?? noConfigs
  }

  /** Resources with at least one value, sorted by type and name. */
  resources(): ResourceConfigs[] {
    return this.#byResource.sortedValues()
  }

  differences(after: ConfigsImage): MapDifference<ResourceConfigs>[] {
    return this.#byResource.differences(after.#byResource)
  }

  with(changes: ReadonlyMap<string, ResourceConfigs | undefined>): ConfigsImage {
    return changes.size === 0 ? this : new ConfigsImage(this.#byResource.with(changes))
  }

  /**
   * Returns the metadata records that rebuild these configs, sorted by resource and config name.
   */
  toRecords(): MetadataRecord[] {
    const records: MetadataRecord[] = []
    for (const { type, name: resourceName, values } of this.resources()) {
      for (const name of [...values.keys()].sort()) {
        const value = values.get(name)
        records.push({ kind: 'config', resourceType: type, resourceName, name, value })
      }
    }
    return records
  }
}

interface ChangedConfigs extends ResourceConfigs {
  readonly values: Map<string, string>
}

export class ConfigsDelta {
  readonly #image: ConfigsImage
  readonly #changed = new Map<string, ChangedConfigs>()

  constructor(image: ConfigsImage) {
    this.#image = image
  }

  replay({ resourceType, resourceName, name, value }: ConfigRecord): void {
    const { values } = this.#mutable(resourceType, resourceName)
    if (value === undefined) values.delete(name)
    else values.set(name, value)
  }

  /** Removes all configs of a deleted resource. */
  removeResource(type: ConfigResourceType, name: string): void {
    if (this.#image.of(type, name).size === 0 && !this.#changed.has(keyOf(type, name))) return
    this.#mutable(type, name).values.clear()
  }

  apply(): ConfigsImage {
    const changes = new Map<string, ResourceConfigs | undefined>()
    for (const [key, configs] of this.#changed) {
      changes.set(key, configs.values.size === 0 ? undefined : configs)
    }
    return this.#image.with(changes)
  }

  #mutable(type: ConfigResourceType, name: string): ChangedConfigs {
    const key = keyOf(type, name)
    return this.#changed.getOrInsertComputed(key, () => ({
      type,
      name,
      values: new Map(this.#image.of(type, name)),
    }))
  }
}

function keyOf(type: ConfigResourceType, name: string): string {
  return `${type}/${name}`
}
