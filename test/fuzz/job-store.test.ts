// Bodies of AlterJobs, ClaimJobs and DescribeJobs against a real store: well-formed ones, and the
// same with odd values anywhere. The broker must answer each, and its counts must stay right.

import { type Random, seededRandom } from '@klamm/base'
import { seeds } from '@klamm/base/testing'
import { AlterJobs, ClaimJobs, DescribeJobs, errorNameOf } from '@klamm/protocol'
import { type ClaimedJob, type ClaimJobsResult, jobParts, jobStates } from '@klamm/protocol/jobs'
import { expect, test } from 'vitest'
import { Mail, Model } from '../simulation/jobs/model.ts'
import { RandomRequests } from '../simulation/jobs/random-requests.ts'
import { scenarioOf } from '../simulation/jobs/scenario.ts'
import { StoreCluster } from '../simulation/jobs/store-cluster.ts'
import { RawConnection } from '../simulation/raw/raw-connection.ts'
import { distorted, texts } from './odd-values.ts'

const requestCount = 2_000

function queryOf(random: Random): unknown {
  const page = { limit: 1 + random.below(20), cursor: random.pick(texts) }
  const [state, order] = [random.pick(jobStates), random.pick(['oldest', 'newest', 'run'])]
  return random.pick([
    { op: 'summary' },
    { op: 'find', ids: ['x', 'y'], parts: jobParts },
    { op: 'reserved', ids: ['x'] },
    { op: 'list', ...page, state, order, parts: jobParts },
    { op: 'list', ...page, state, group: 'a', search: 'B' },
    { op: 'dependencies', ...page, id: 'x' },
    { op: 'groups', ...page },
    { op: 'schedulers', ...page },
    { op: 'watch', watcher: 'w', add: ['x'], remove: ['y'], waitMs: 1 },
  ])
}

test.each(seeds(1, 0))(
  'a job store answers odd and invalid requests, and its counts equal its lists (seed %i)',
  async seed => {
    const site = await StoreCluster.start({ group: { 'klamm.history.jobs': 100 } })
    await site.create('r')
    const random = seededRandom(`job store${seed || ''}`)
    const scenario = { ...scenarioOf(1), dataLength: 0 }
    const newRequests = () => new RandomRequests(random, scenario, () => site.wallMs)
    const noJobs = new Model({ topic: 'q', partition: 0 }, new Mail(), scenario.settings.q![0]!)
    const { network } = site.world.node('fuzzer').start()
    const { signal } = new AbortController()
    const connection = await site.settle(
      RawConnection.open(network, site.cluster.address(1), signal),
    )
    const errors = new Set<string>()
    let [jobs, claimed]: [ClaimedJob[], number] = [[], 0]
    for (let sequence = 0; sequence < requestCount; sequence++) {
      const requests = newRequests()
      const operations = [...requests.operations(noJobs), ...jobs.flatMap(j => requests.reports(j))]
      const outcomes = jobs.map(job => requests.outcome(job))
      const [api, body] = random.pick<
        [typeof AlterJobs | typeof ClaimJobs | typeof DescribeJobs, unknown]
      >([
        [AlterJobs, { operations }],
        [ClaimJobs, { worker: `w${sequence >> 5}`, sequence, capacity: 5, outcomes, held: [] }],
        [DescribeJobs, queryOf(random)],
      ])
      const text = JSON.stringify(distorted(random, body, random.pick([0, 0.03, 0.1])))
      const bytes = Buffer.from(random.chance(0.02) ? text.slice(0, -1) : text)
      const request = { topic: 'q', partitionIndex: 0, body: bytes, data: [] }
      const response = await site.settle(connection.request(api, 0, request)).catch(error => {
        throw new Error(`no response to ${text}`, {
          cause: site.cluster.failures[0]?.error ?? error,
        })
      })
      errors.add(errorNameOf(response.errorCode))
      if (api !== ClaimJobs || response.errorCode !== 0) continue
      jobs = [...(JSON.parse(Buffer.from(response.body).toString()) as ClaimJobsResult).jobs]
      claimed += jobs.length
    }
    expect(site.cluster.failures).toEqual([])
    expect([...errors]).toContain('INVALID_REQUEST')
    expect([...errors]).not.toContain('UNKNOWN_SERVER_ERROR')
    expect(claimed).toBeGreaterThan(requestCount / 50)
    const schedulers = (await site.ask({ op: 'schedulers', limit: 1_000 })).items
    await site.alter(schedulers.map(({ id }) => ({ op: 'removeScheduler', id })))
    await site.runFor(120_000)
    const { counts } = await site.ask({ op: 'summary' })
    for (const state of jobStates) {
      let count = 0
      for (let cursor: string | undefined, isFirst = true; isFirst || cursor; isFirst = false) {
        const page = await site.ask({ op: 'list', state, limit: 1_000, cursor })
        count += page.items.length
        cursor = page.cursor
      }
      expect(count, state).toBe(counts[state])
    }
  },
)
