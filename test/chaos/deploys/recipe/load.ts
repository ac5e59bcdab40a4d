// The application's users: their requests, the work that is open at a signal, and the verdict.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { eventually } from '../../../integration/eventually.ts'
import { readLedger } from '../ledger.ts'
import type { Instance } from './instance.ts'

export class Load {
  readonly #ledger: string
  readonly #requests: Promise<void>[] = []
  readonly #added = new Set<string>()
  readonly #failures: string[] = []
  #slowJobs = 0

  constructor(directory: string) {
    this.#ledger = join(directory, 'ledger')
  }

  /** Never rejects: `check` reports the failures. */
  add(api: Instance, query = ''): Promise<void> {
    const name = `job-${this.#requests.length}`
    const request = api
      .get(`/add?name=${name}&${query}`)
      .then(async response => {
        assert.equal(`${response.statusCode} ${await text(response)}`, '200 added')
        this.#added.add(name)
      })
      .catch(error => void this.#failures.push(`${name} ${query} on ${api.name}: ${error}`))
    this.#requests.push(request)
    return request
  }

  /** Every other job ends before the slow request, and the rest after it. */
  async openJob(worker: Instance, api: Instance): Promise<void> {
    const query = `on=${worker.name}&kind=${this.#slowJobs++ % 2 === 0 ? 'long' : 'short'}`
    await worker.until('runs a slow job', async () => {
      // Several, because a single job may always go to the same worker.
      await Promise.all([1, 2, 3].map(() => this.add(api, query)))
      return worker.has('job')
    })
  }

  /** A slow request, and an event stream that only the server ends. */
  async openRequests(api: Instance): Promise<void> {
    void this.add(api, 'kind=slow')
    const stream = await api.get('/events')
    assert.match(`${stream.headers['content-type']}`, /^text\/event-stream/)
    stream.on('error', () => {}).resume()
    await api.until('has a slow request', () => api.has('request'))
  }

  /** Resolves with a summary. */
  async check(): Promise<string> {
    await Promise.all(this.#requests)
    assert.deepEqual(this.#failures, [], `requests have failed: ${this.#failures.join('; ')}`)
    const missing = (): string[] => [...this.#added.difference(readLedger(this.#ledger).ran)]
    await eventually(
      async () => missing().length === 0 || undefined,
      () => `acknowledged jobs have not run: ${missing()}`,
    )
    const { started, finished } = readLedger(this.#ledger)
    const cutOff = [...started.difference(finished)]
    assert.deepEqual(cutOff, [], `runs were cut off: ${cutOff}`)
    const runs = Map.groupBy(started, run => run.split('/')[0])
    const repeated = [...runs.values()].filter(each => each.length > 1)
    assert.deepEqual(repeated, [], `jobs ran again: ${repeated}`)
    return `${this.#added.size} requests and jobs, none failed, cut off or repeated`
  }
}
