// A service that embeds a cluster and a consumer, sends the consumer's assignment to its parent
// process, and runs until it is killed.

import { createRequire } from 'node:module'
import type * as Klamm from '@klamm/cluster'

const { application, spec, options } = JSON.parse(process.argv[2] ?? '')
const { startCluster } = createRequire(`${application}/`)('klamm') as typeof Klamm
const cluster = await startCluster(spec)
await cluster.ready()
const kafka = cluster.client()
await kafka.admin().createTopics({ topics: [{ topic: 'jobs' }], ifNotExists: true })
const consumer = kafka.consumer(options)
await consumer.joined()
process.send?.(consumer.assignment())
