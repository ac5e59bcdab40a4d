// The ACLs in a metadata image, indexed by resource pattern.

import { present } from '@klamm/base'
import {
  type Acl,
  type AclPattern,
  type AclPatternType,
  type AclResourceType,
  anyName,
} from '../records/acl.ts'
import type { AclRecord, MetadataRecord, RemoveAclRecord } from '../records/records.ts'
import { aclBytes } from './image-bytes.ts'
import { PersistentMap } from './persistent-map.ts'

/** The ACLs that have the same resource pattern, keyed by `ruleKey`. The map is never empty. */
type Rules = ReadonlyMap<string, Acl>

const noRules: Rules = new Map()

export class AclsImage {
  static readonly empty = new AclsImage(
    PersistentMap.empty(rules => [...rules.values()].reduce((sum, acl) => sum + aclBytes(acl), 0)),
    0,
  )

  readonly #byPattern: PersistentMap<Rules>
  readonly size: number
  /**
   * For each resource type, the name lengths of the prefixed ACLs, longest first. Computed lazily.
   */
  readonly #prefixLengths = new Map<AclResourceType, readonly number[]>()

  constructor(byPattern: PersistentMap<Rules>, size: number) {
    this.#byPattern = byPattern
    this.size = size
  }

  get bytes(): number {
    return this.#byPattern.bytes
  }

  has(acl: Acl): boolean {
    return this.rulesOf(acl).has(ruleKey(acl))
  }

  rulesOf(pattern: AclPattern): Rules {
    return this.#byPattern.get(patternKey(pattern)) ?? noRules
  }

  /** All ACLs that apply to the resource, for any principal and operation. */
  *matching(resourceType: AclResourceType, name: string): Generator<Acl> {
    yield* this.#rules(resourceType, 'literal', name)
    if (name !== anyName) yield* this.#rules(resourceType, 'literal', anyName)
    for (const length of this.#lengths(resourceType)) {
      if (length > name.length) continue
      yield* this.#rules(resourceType, 'prefixed', name.slice(0, length))
    }
  }

  /** All ACLs, sorted by resource pattern and then by `ruleKey`. */
  all(): Acl[] {
    return this.#byPattern.sortedValues().flatMap(rules => {
      return [...rules.keys()].sort().map(rule => present(rules.get(rule), 'ACL rule is missing'))
    })
  }

  with(changes: ReadonlyMap<string, Rules | undefined>): AclsImage {
    if (changes.size === 0) return this
    let { size } = this
    for (const [key, rules] of changes) {
      size += (rules?.size ?? 0) - (this.#byPattern.get(key)?.size ?? 0)
    }
    return new AclsImage(this.#byPattern.with(changes), size)
  }

  toRecords(): MetadataRecord[] {
    return this.all().map(acl => ({ kind: 'acl', ...acl }))
  }

  #rules(resourceType: AclResourceType, patternType: AclPatternType, resourceName: string) {
    return this.rulesOf({ resourceType, patternType, resourceName }).values()
  }

  #lengths(type: AclResourceType): readonly number[] {
    let lengths = this.#prefixLengths.get(type)
    if (lengths === undefined) {
      const found = new Set<number>()
      for (const rules of this.#byPattern.values()) {
        const [rule] = rules.values()
        if (rule?.resourceType !== type || rule.patternType !== 'prefixed') continue
        found.add(rule.resourceName.length)
      }
      lengths = [...found].sort((a, b) => b - a)
      this.#prefixLengths.set(type, lengths)
    }
    return lengths
  }
}

export class AclsDelta {
  readonly #image: AclsImage
  readonly #changed = new Map<string, Map<string, Acl>>()

  constructor(image: AclsImage) {
    this.#image = image
  }

  replay({ kind, ...acl }: AclRecord | RemoveAclRecord): void {
    const key = patternKey(acl)
    const own = this.#changed.getOrInsertComputed(key, () => new Map(this.#image.rulesOf(acl)))
    if (kind === 'acl') own.set(ruleKey(acl), acl)
    else own.delete(ruleKey(acl))
  }

  apply(): AclsImage {
    const changes = new Map<string, Rules | undefined>()
    for (const [key, rules] of this.#changed) changes.set(key, rules.size === 0 ? undefined : rules)
    return this.#image.with(changes)
  }
}

function patternKey({ resourceType, patternType, resourceName }: AclPattern): string {
  return `${resourceType}/${patternType}/${resourceName}`
}

/** Identifies an ACL among the ACLs that have the same resource pattern. */
function ruleKey({ principal, host, operation, permission }: Acl): string {
  return JSON.stringify([principal, host, operation, permission])
}
