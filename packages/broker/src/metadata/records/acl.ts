// The ACL model (KIP-11, KIP-290): an ACL allows or denies a principal one operation on the
// resources that match a pattern. Kafka's wire codes are derived from the position of each value in
// the lists below, so never reorder a list; only append to it.

export const aclResourceTypes = [
  'topic',
  'group',
  'cluster',
  'transactionalId',
  'delegationToken',
  'user',
] as const

export type AclResourceType = (typeof aclResourceTypes)[number]

/** `prefixed` matches every resource whose name starts with the pattern. */
export const aclPatternTypes = ['literal', 'prefixed'] as const

export type AclPatternType = (typeof aclPatternTypes)[number]

export const aclOperations = [
  'all',
  'read',
  'write',
  'create',
  'delete',
  'alter',
  'describe',
  'clusterAction',
  'describeConfigs',
  'alterConfigs',
  'idempotentWrite',
  'createTokens',
  'describeTokens',
  'twoPhaseCommit',
] as const

/** An operation that a client performs; `all` appears only in ACLs. */
export type AclOperation = Exclude<(typeof aclOperations)[number], 'all'>

export const aclPermissions = ['deny', 'allow'] as const

/** The resources that an ACL applies to. */
export interface AclPattern {
  readonly resourceType: AclResourceType
  readonly patternType: AclPatternType
  /** A literal `*` matches all resources of the type. */
  readonly resourceName: string
}

export interface Acl extends AclPattern {
  /** For example `User:alice`; `User:*` matches all users. */
  readonly principal: string
  /** An IP address, a CIDR block or `*`. */
  readonly host: string
  readonly operation: AclOperation | 'all'
  readonly permission: (typeof aclPermissions)[number]
}

/** The wildcard for resource names and hosts. */
export const anyName = '*'

/** The only valid name of the cluster resource. */
export const clusterResource = 'kafka-cluster'
