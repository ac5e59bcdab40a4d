// `klamm/simulation`: programs, clients and brokers in virtual time.

export * from '@klamm/cluster/simulation'
