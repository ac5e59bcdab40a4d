// `klamm/moves`: moving partitions between brokers.

export * from '@klamm/cluster/moves'
