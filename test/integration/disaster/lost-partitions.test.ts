// A service that grows from one instance to three, and then loses the first instance's disk.

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { type ServiceBroker, startBroker } from '@klamm/cluster'
import { expect, onTestFinished, test } from 'vitest'
import { freePorts } from '../free-ports.ts'
import { klamm } from '../klamm-command.ts'

test('data on one disk is reported, and so is its loss, until it is accepted', async () => {
  const directory = temporaryDirectory()
  const port = await freePorts(6)
  const running = new Map<number, ServiceBroker>()
  onTestFinished(async () => {
    await Promise.all([...running.values()].map(broker => broker.close()))
  })
  const start = async (id: number, voters: readonly number[]): Promise<void> => {
    const broker = await startBroker({
      id,
      cluster: '4kq2Jt0hQ3GmDq0mVvY0dw',
      voters: Object.fromEntries(voters.map(each => [each, `127.0.0.1:${port + each}`])),
      dataDirectory: join(directory, `${id}`),
      clients: { listen: `127.0.0.1:${port + 3 + id}` },
      allowUnauthenticated: true,
      config: {
        'offsets.topic.num.partitions': 1,
        'share.coordinator.state.topic.num.partitions': 1,
      },
      mode: 'inline',
      logLevel: 'silent',
      env: {},
    })
    running.set(id, broker)
    await broker.ready()
  }
  const run = (...args: string[]) =>
    klamm(...args, '-b', `127.0.0.1:${port + 4}`, '--timeout', '120')
  const health = async () => (await running.get(1)!.health()).cluster
  const findings = async (): Promise<string[]> => {
    const { diagnosis, others } = JSON.parse(
      (await run('explain', 'queue', 'mail', '--window', '1s')).out,
    )
    return [diagnosis, ...others].map(({ code }) => code)
  }
  const few = expect.stringMatching(
    /^fewer replicas than the cluster's default: .*mail.*klamm reassign replicate/,
  )
  const lost = expect.stringMatching(/^records were lost .*mail.*klamm cluster accept-loss/)

  await start(0, [0])
  await (await running.get(0)!.client().queue('mail')).add('first', {})
  expect((await running.get(0)!.health()).cluster).toEqual({ status: 'healthy', reasons: [] })
  await running.get(0)!.close()
  await Promise.all([0, 1, 2].map(id => start(id, [0, 1, 2])))
  await (await running.get(1)!.client().queue('mail')).add('later', {}, { delay: 3_600_000 })
  await expect.poll(health).toEqual({ status: 'degraded', reasons: [few] })
  const waited = await run('cluster', 'health', '--wait')
  expect([waited.code, JSON.parse(waited.out)]).toEqual([0, { status: 'degraded', reasons: [few] }])
  expect((await run('cluster', 'health')).code).toBe(10)
  expect(await findings()).toContain('too_few_replicas')
  await expect
    .poll(async () => (await run('cluster', 'quorum')).out.match(/voter|leader/g)?.length)
    .toBe(3)

  await running.get(0)!.close()
  rmSync(join(directory, '0'), { recursive: true })
  await start(0, [0, 1, 2])
  await expect.poll(health).toEqual({ status: 'degraded', reasons: [lost, few] })
  const sick = await run('cluster', 'health', '--wait')
  expect([sick.code, JSON.parse(sick.out)]).toEqual([
    10,
    { status: 'unhealthy', reasons: [lost, few] },
  ])

  expect((await findings())[0]).toBe('lost_partitions')

  expect(await run('reassign', 'replicate')).toMatchObject({ code: 0 })
  await expect.poll(health).toEqual({ status: 'degraded', reasons: [lost] })
  expect((await run('cluster', 'accept-loss')).err).toContain('add --yes')
  expect(await run('cluster', 'accept-loss', '--yes')).toMatchObject({ code: 0 })
  await expect.poll(health).toEqual({ status: 'healthy', reasons: [] })
  expect(
    (
      await running
        .get(1)!
        .client()
        .queue('mail')
        .then(q => q.getSettings())
    ).replicationFactor,
  ).toBe(3)

  await run('topic', 'create', 'scratch', '--replicas', '1')
  await expect.poll(async () => (await health()).status).toBe('degraded')
  await run('config', 'set', 'topic', 'scratch', 'klamm.expected.replicas=1')
  await expect.poll(health).toEqual({ status: 'healthy', reasons: [] })
})
