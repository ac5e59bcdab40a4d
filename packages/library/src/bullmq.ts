// `klamm/bullmq`: a backend that runs BullMQ on a Klamm cluster.

export * from '@klamm/client/bullmq'
