// Fails if this build would stop an order that the last release has left waiting. At each release,
// `pnpm check:deploy --save` records that release's work.

import { mail, orders, reviews } from '@shop/jobs'
import { checkDeploy, type DeployBuild, saveDeploySample, startTestCluster } from 'klamm/testing'
import { mailHandlers, orderHandlers, reviewHandlers, startWorkers } from './handlers.ts'

const sample = new URL('./deploy-sample.jsonl', import.meta.url)
const build: DeployBuild = [
  [mail, mailHandlers],
  [orders, orderHandlers],
  [reviews, { thanks: reviewHandlers }],
]

if (process.argv.includes('--save')) {
  const cluster = await startTestCluster()
  await startWorkers()
  await mail.pause()
  for (const id of ['unpaid', 'paid'])
    await orders.add('checkout', { id, email: 'ada@example.com', cents: 500 }, { jobId: id })
  await orders.signal('paid', 'paid', { reference: 'p-1' })
  await cluster.waitForIdle(orders)
  await saveDeploySample(build, { from: cluster.client(), to: sample })
  await cluster.close()
}

console.log((await checkDeploy(build, { against: sample })).text)
