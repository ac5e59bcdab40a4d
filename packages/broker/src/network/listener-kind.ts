// The two networks on which a broker listens.

/** Whether a connection arrived on a client listener or on the inter-broker one. */
export type ListenerKind = 'client' | 'peer'
