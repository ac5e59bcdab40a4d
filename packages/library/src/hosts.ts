// `klamm/hosts`: one broker of a cluster on several hosts, started from a broker file.

export * from '@klamm/cluster/hosts'
