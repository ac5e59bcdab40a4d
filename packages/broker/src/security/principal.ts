// Who somebody is, as far as the broker has made sure of it. It comes from the connection alone,
// never from what a request says.

export interface UserNames {
  readonly name: string
  /**
   * A second name that ACLs, `super.users` and quotas also match: the one derived from OpenSSL's
   * form of a certificate's subject, when it differs from the one derived from Kafka's.
   */
  readonly alias?: string | undefined
}

export interface Principal extends UserNames {
  /** `User` for clients, whichever way they were authenticated. */
  readonly type: string
}

/** Whoever comes by a listener that asks nobody who he is. Kafka's name. */
export const anonymous: Principal = { type: 'User', name: 'ANONYMOUS' }

/** Whoever has the process in which the cluster runs: he may do everything, and no user is him. */
export const owner: Principal = { type: 'Owner', name: 'CLUSTER' }

/**
 * A broker of this cluster: whoever comes by the private network between brokers. No client can be
 * of this type.
 */
export const brokerPrincipal: Principal = { type: 'Broker', name: 'CLUSTER' }
