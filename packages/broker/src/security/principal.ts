// The authenticated identity of a client or broker. The identity comes only from the connection,
// never from the contents of a request.

export interface UserNames {
  readonly name: string
  /**
   * A second user name, which ACLs, `super.users` and quotas also match. Kafka and OpenSSL format a
   * certificate's subject differently, so one certificate can map to two user names. In that case
   * `name` comes from Kafka's format and `alias` comes from OpenSSL's format.
   */
  readonly alias?: string | undefined
}

export interface Principal extends UserNames {
  /** `User` for clients, whichever way they were authenticated. */
  readonly type: string
}

/** The principal on listeners without authentication, named as in Kafka. */
export const anonymous: Principal = { type: 'User', name: 'ANONYMOUS' }

/**
 * The principal of the process that runs the cluster. It has all permissions, and no user can have
 * the principal type `Owner`.
 */
export const owner: Principal = { type: 'Owner', name: 'CLUSTER' }

/**
 * The principal of a broker of this cluster, connected through the private inter-broker network. No
 * client can have the principal type `Broker`.
 */
export const brokerPrincipal: Principal = { type: 'Broker', name: 'CLUSTER' }

/** The client that a request came from, even if another broker forwarded the request. */
export interface Sender {
  readonly principal: Principal
  readonly remoteAddress: string
}
