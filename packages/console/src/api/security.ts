// Types of the routes for SCRAM users and ACLs. Names are passed in the query string or the body
// rather than in the URL path, because they can contain any character.

import type { Page } from './common.ts'

/** GET /api/v1/security: whether the cluster is set up to accept users, and ACLs. */
export interface Security {
  readonly users: boolean
  readonly acls: boolean
}

/** GET /api/v1/users */
export type UsersPage = Page<User>

export interface User {
  readonly name: string
  /** Such as `scram-sha-512`. */
  readonly mechanisms: readonly string[]
}

/** PUT /api/v1/users creates the user or changes the password, for both SCRAM mechanisms. */
export interface SetUserRequest {
  readonly name: string
  readonly password: string
  /** The request is refused if this is true and the user exists, or false and it does not. */
  readonly isNew: boolean
}

// DELETE /api/v1/users?name=NAME deletes the user's credentials. Their ACLs remain.

/**
 * GET /api/v1/acls. `search` matches the principal and the resource name. With `user`, only the
 * ACLs of that user and of all users are listed.
 */
export type AclsPage = Page<Acl>

/** An ACL. It is the body of POST /api/v1/acls (create) and DELETE /api/v1/acls (delete). */
export interface Acl {
  /** Such as `User:alice`. */
  readonly principal: string
  readonly permission: 'allow' | 'deny'
  readonly operation:
    | 'all'
    | 'read'
    | 'write'
    | 'create'
    | 'delete'
    | 'alter'
    | 'describe'
    | 'clusterAction'
    | 'describeConfigs'
    | 'alterConfigs'
    | 'idempotentWrite'
    | 'createTokens'
    | 'describeTokens'
    | 'twoPhaseCommit'
  readonly resourceType:
    | 'topic'
    | 'group'
    | 'cluster'
    | 'transactionalId'
    | 'delegationToken'
    | 'user'
  /** `*` for all; `kafka-cluster` for the cluster. */
  readonly resourceName: string
  readonly patternType: 'literal' | 'prefixed'
  /** An IP address, or `*`. */
  readonly host: string
}
