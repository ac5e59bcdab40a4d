// One client's permissions under the current metadata, including ACL changes made after the
// client's request arrived. Decisions are cached per version of the ACLs.

import type { AclOperation, AclResourceType, AclsImage } from '../../metadata/index.ts'
import { type AclPolicy, isAllowed, isAnyAllowed, type Requester } from './authorizer.ts'

/** The inputs to authorization. Any change produces a new object. */
export interface AccessRules {
  readonly acls: AclsImage
  readonly policy: AclPolicy
}

export interface AccessSource {
  /** Undefined while authorization is disabled. */
  readonly rules: AccessRules | undefined
  topicName(topicId: string): string | undefined
  /** Called whenever an authorization decision is cached, so that cache size can be limited. */
  onCached(): void
}

/** Maximum cached decisions per client, since a client can send any number of resource names. */
const maxDecisions = 10_000

/** The maximum topic name length. Decisions for longer names are not cached. */
const maxNameLength = 249

export class Access {
  readonly requester: Requester
  readonly #source: AccessSource
  readonly #decisions = new Map<string, boolean>()
  #decidedBy: AccessRules | undefined

  constructor(requester: Requester, source: AccessSource) {
    this.requester = requester
    this.#source = source
  }

  /** Whether authorization is enabled. */
  get isEnforced(): boolean {
    return this.#source.rules !== undefined
  }

  /** The current rules. A new object is returned whenever a decision may have changed. */
  get rules(): AccessRules | undefined {
    return this.#source.rules
  }

  may(operation: AclOperation, type: AclResourceType, name: string): boolean {
    const { rules } = this.#source
    if (rules === undefined) return true
    const decide = () => isAllowed(rules.acls, rules.policy, this.requester, operation, type, name)
    if (name.length > maxNameLength) return decide()
    return this.#cachedDecision(rules, `${operation} ${type} ${name}`, decide)
  }

  /** Whether the operation is allowed on at least one resource of this type. */
  mayAny(operation: AclOperation, type: AclResourceType): boolean {
    const { rules } = this.#source
    if (rules === undefined) return true
    return this.#cachedDecision(rules, `${operation} any ${type}`, () =>
      isAnyAllowed(rules.acls, rules.policy, this.requester, operation, type),
    )
  }

  /** Resolves a topic id; undefined if there is no such topic. */
  topicName(topicId: string): string | undefined {
    return this.#source.topicName(topicId)
  }

  #cachedDecision(rules: AccessRules, question: string, decide: () => boolean): boolean {
    if (rules !== this.#decidedBy || this.#decisions.size >= maxDecisions) {
      this.#decisions.clear()
      this.#decidedBy = rules
    }
    let decision = this.#decisions.get(question)
    if (decision === undefined) {
      decision = decide()
      this.#decisions.set(question, decision)
      this.#source.onCached()
    }
    return decision
  }
}

/** Full access, for inter-broker requests. */
export const unrestricted = new Access(
  { principal: 'User:ANONYMOUS', host: '' },
  { rules: undefined, topicName: () => undefined, onCached: () => {} },
)
