// Starts the MSK server for one test file, on the fake provisioner. The server's clusters are
// deleted after each test.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { CreateClusterRequest } from '@aws-sdk/client-kafka'
import { afterAll, afterEach, expect } from 'vitest'
import { reservationPort } from '../../../packages/msk/src/model/ports.ts'
import { guardAws } from '../aws/guard.ts'
import { freePorts, listen } from '../free-ports.ts'
import { FakeProvisioner } from './fake-provisioner.ts'
import { deleted, leaves, smallest, strictClientsOf } from './sdk.ts'

export async function fakeServer() {
  const aws = await guardAws()
  const fake = new FakeProvisioner()
  const [home, secretsFile] = [join(aws.directory, 'home'), join(aws.directory, 'secrets.yaml')]
  writeFileSync(secretsFile, 'AmazonMSK_alice: { username: alice, password: first-password }')
  const options = { home, secretsFile, brokerPort: await freePorts(800) }
  const start = async (more: object = {}) => {
    const server = await fake.serve({ ...options, ...more })
    return { server, ...strictClientsOf(server.endpoint) }
  }

  /** Restarts the server, and replaces `server` and its clients. */
  async function restart(more: object = {}, whileStopped = (): unknown => 0): Promise<void> {
    await running.server.close()
    try {
      await whileStopped()
    } finally {
      Object.assign(running, await start(more))
    }
  }

  /** Resolves with the ARN of a new cluster once it is ACTIVE. */
  async function created(more: Partial<CreateClusterRequest> = {}): Promise<string> {
    const { ClusterArn = '' } = await running.msk.createCluster({ ...smallest, ...more })
    expect(await leaves(running.msk, ClusterArn, 'CREATING')).toMatchObject({ State: 'ACTIVE' })
    return ClusterArn
  }

  const running = await start()
  afterEach(async () => {
    fake.duringApply = () => {}
    const { ClusterInfoList = [] } = await running.msk.listClusters({})
    for (const { ClusterArn } of ClusterInfoList) await deleted(running.msk, ClusterArn!)
  })
  afterAll(async () => {
    await running.server.close()
    await aws[Symbol.asyncDispose]()
    // Check that the port reservation was released. Otherwise the next test file in this process
    // would fail.
    const reservation = await listen(reservationPort(options.brokerPort))
    await new Promise(resolve => reservation.close(resolve))
  })
  return Object.assign(running, { aws, fake, options, created, restart })
}
