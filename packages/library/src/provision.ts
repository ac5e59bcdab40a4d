// `klamm/provision`: clusters managed from a declarative spec.

export * from '@klamm/cluster/provision'
