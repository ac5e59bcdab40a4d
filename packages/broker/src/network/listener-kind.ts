// The two kinds of listener that a broker has: for clients and for other brokers.

/** Whether a connection arrived on a client listener or on the inter-broker one. */
export type ListenerKind = 'client' | 'peer'
