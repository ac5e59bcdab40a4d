// Authorization on this broker: derives the rules from the current metadata and caches decisions
// per client.

import { type BrokerLayers, brokerValue } from '../../config/effective.ts'
import { isTrue } from '../../config/topic-config.ts'
import { type MetadataImage, superUsersIn } from '../../metadata/index.ts'
import type { Sender } from '../principal.ts'
import { owner } from '../principal.ts'
import { hostOf } from '../remote-host.ts'
import { Access, type AccessRules, type AccessSource } from './access.ts'
import type { AclPolicy } from './authorizer.ts'

export interface AccessControlOptions {
  readonly image: () => MetadataImage
  /** Returns this broker's per-broker, cluster-wide and static configs for a metadata image. */
  readonly layersOf: (image: MetadataImage) => BrokerLayers
}

/** Maximum cached clients; each combination of user and address counts as one. */
const maxRequesters = 10_000
/**
 * The maximum number of cached authorization decisions across all clients. A full cache uses a few
 * tens of MB.
 */
const maxDecisions = 200_000

export class AccessControl implements AccessSource {
  readonly #options: AccessControlOptions
  readonly #byRequester = new Map<string, Access>()
  /** The number of decisions cached since the cache was last cleared. */
  #decisionCount = 0
  /** The image from which the rules were derived. */
  #image: MetadataImage | undefined
  #rules: AccessRules | undefined

  constructor(options: AccessControlOptions) {
    this.#options = options
  }

  of({ principal: { type, name, alias: otherName }, remoteAddress }: Sender): Access {
    const host = hostOf(remoteAddress)
    const principal = `${type}:${name}`
    const alias = otherName === undefined ? undefined : `${type}:${otherName}`
    // The two key formats cannot collide: JSON starts with a brace, and a host never does.
    const key =
      alias === undefined ? `${host} ${principal}` : JSON.stringify({ host, principal, alias })
    let access = this.#byRequester.get(key)
    if (access === undefined) {
      if (this.#byRequester.size >= maxRequesters) this.#clearCache()
      access = new Access({ principal, alias, host }, this)
      this.#byRequester.set(key, access)
    }
    return access
  }

  get rules(): AccessRules | undefined {
    const image = this.#options.image()
    const before = this.#image
    if (image === before) return this.#rules
    this.#image = image
    const { acls, configs, users } = image
    if (acls !== before?.acls || configs !== before.configs || users !== before.users) {
      const policy = policyOf(image, this.#options.layersOf(image))
      this.#rules = policy === undefined ? undefined : { acls, policy }
    }
    return this.#rules
  }

  topicName(topicId: string): string | undefined {
    return this.#options.image().topics.byId(topicId)?.name
  }

  onCached(): void {
    this.#decisionCount += 1
    if (this.#decisionCount >= maxDecisions) this.#clearCache()
  }

  #clearCache(): void {
    this.#byRequester.clear()
    this.#decisionCount = 0
  }
}

/**
 * Returns the ACL policy, or undefined if authorization is disabled. Creating the first user
 * enables authorization, because an operator who sets up authentication does not intend all clients
 * to have full access.
 */
function policyOf({ users }: MetadataImage, layers: BrokerLayers): AclPolicy | undefined {
  if (!users.hasEverHadUsers && !brokerValue('authorizer.class.name', layers)) return undefined
  const superUsers = new Set([`${owner.type}:${owner.name}`, ...superUsersIn(layers)])
  const allowsWithoutAcl = isTrue(brokerValue('allow.everyone.if.no.acl.found', layers))
  return { superUsers, allowsWithoutAcl }
}
