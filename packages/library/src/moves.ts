// `klamm/moves`: partition reassignment, which moves partitions between brokers.

export * from '@klamm/cluster/moves'
