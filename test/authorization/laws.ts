// Changes ACLs while clients send requests, and tracks which sets of ACLs may have been in effect
// at each time.

import { isDeepStrictEqual } from 'node:util'
import type { Random } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import type { AclDescription, Admin } from '@klamm/client'

/** How long brokers may take to enforce an acknowledged ACL change (META-3). */
const enforcedWithinMs = 1_000

const mostLaws = 25

interface State {
  readonly acls: readonly AclDescription[]
  /** When the change that led to this set of ACLs was requested. */
  readonly sinceMs: number
  /** When the next change was acknowledged. */
  untilMs: number
}

export interface LawsOptions {
  readonly admin: Admin
  readonly clock: Clock
  readonly random: Random
  /** The resources that the ACLs apply to. */
  readonly topics: readonly string[]
  readonly groups: readonly string[]
  /** The client hosts that the ACLs apply to, each as the x of the address 10.0.0.x. */
  readonly hosts: readonly number[]
}

/** Omits ALTER, because that would let the clients change the ACLs themselves. */
const ofCluster = ['describe', 'create', 'describeConfigs', 'idempotentWrite'] as const
const ofTopic = [
  ...['all', 'read', 'write', 'create', 'delete', 'alter', 'describe'],
  ...['describeConfigs', 'alterConfigs'],
] as const satisfies readonly AclDescription['operation'][]
const ofTransactionalId = ['all', 'write', 'describe'] as const
const ofGroup = ['all', 'read', 'delete', 'describe', 'describeConfigs'] as const

export class Laws {
  readonly #options: LawsOptions
  readonly #states: State[]

  constructor(options: LawsOptions) {
    this.#options = options
    this.#states = [{ acls: [], sinceMs: 0, untilMs: Number.POSITIVE_INFINITY }]
  }

  /** The sets of ACLs that may have been in effect at some time between `fromMs` and `toMs`. */
  between(fromMs: number, toMs: number): (readonly AclDescription[])[] {
    return this.#states
      .filter(({ sinceMs, untilMs }) => sinceMs <= toMs && untilMs + enforcedWithinMs >= fromMs)
      .map(({ acls }) => acls)
  }

  /** Deletes an existing ACL or creates a new one. */
  async change(): Promise<void> {
    const { admin, clock, random } = this.#options
    const now = this.#states.at(-1)?.acls ?? []
    const mayGo = now.length >= mostLaws || random.chance(0.3)
    const gone = mayGo && now.length > 0 ? random.pick(now) : undefined
    const added = gone === undefined ? [this.#draw()] : []
    // Creating an ACL that already exists does not add a duplicate.
    const isSame = (acl: AclDescription) => isDeepStrictEqual(acl, gone ?? added[0])
    const acls = [...now.filter(acl => !isSame(acl)), ...added]
    const next = { acls, sinceMs: clock.monotonicMs(), untilMs: Number.POSITIVE_INFINITY }
    this.#states.push(next)
    if (gone !== undefined) await admin.deleteAcls([gone])
    else await admin.createAcls(added)
    const before = this.#states.at(-2)
    if (before !== undefined) before.untilMs = clock.monotonicMs()
  }

  #draw(): AclDescription {
    const { random, hosts } = this.#options
    const host = `10.0.0.${random.pick(hosts)}`
    return {
      ...this.#drawResource(),
      principal: random.pick(['User:ANONYMOUS', 'User:alice', 'User:*']),
      host: random.chance(0.3) ? host : `${host}/${random.pick([29, 30, 31])}`,
      permission: random.chance(0.7) ? 'allow' : 'deny',
    }
  }

  #drawResource(): Pick<
    AclDescription,
    'resourceType' | 'resourceName' | 'patternType' | 'operation'
  > {
    const { random, topics, groups } = this.#options
    const resourceType = random.pick([
      'topic',
      'topic',
      'topic',
      'group',
      'group',
      'transactionalId',
      'cluster',
    ] as const)
    if (resourceType === 'cluster') {
      const operation = random.pick(ofCluster)
      const resourceName = 'kafka-cluster'
      return { resourceType, resourceName, patternType: 'literal', operation }
    }
    // The names of groups serve as transactional ids too.
    const name = random.pick(resourceType === 'topic' ? topics : groups)
    const operation = random.pick(
      { topic: ofTopic, group: ofGroup, transactionalId: ofTransactionalId }[resourceType],
    )
    return random.chance(0.7)
      ? { resourceType, resourceName: name, patternType: 'literal', operation }
      : { resourceType, resourceName: name.slice(0, 4), patternType: 'prefixed', operation }
  }
}
