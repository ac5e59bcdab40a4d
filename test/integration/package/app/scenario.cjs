// What every way of using the package must manage: embed three brokers, produce, kill a broker,
// produce again, and consume. Resolves with the values consumed.

exports.scenario = async ({ startCluster, string }, spec, compression = 'none') => {
  const config = { 'group.initial.rebalance.delay.ms': 0, 'offsets.topic.num.partitions': 1 }
  const cluster = await startCluster({ zones: 3, logLevel: 'silent', config, ...spec })
  try {
    await cluster.ready()
    const kafka = cluster.client()
    await kafka.admin().createTopics({ topics: [{ topic: 'orders', numPartitions: 1 }] })
    const producer = kafka.producer({ value: string(), compression })
    await producer.send({ topic: 'orders', messages: [{ value: 'before' }] })
    const [{ partitions }] = await kafka.admin().describeTopics(['orders'])
    await cluster.kill(partitions[0].leaderId)
    await producer.send({ topic: 'orders', messages: [{ value: 'after' }] })
    const options = { groupId: 'billing', topics: ['orders'], fromBeginning: true }
    const values = []
    for await (const { value } of kafka.consumer({ ...options, value: string() }).messages()) {
      if (values.push(value) === 2) break
    }
    return values
  } finally {
    await cluster.close()
  }
}
