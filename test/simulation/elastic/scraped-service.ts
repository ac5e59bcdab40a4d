// A service whose `/metrics` are scraped in virtual time, and the alerts that
// Prometheus' own evaluator raises for those scrapes.

import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { addressText } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { expect } from 'vitest'
import { ClusterNetwork } from '../../../packages/node/src/join/cluster-network.ts'
import { brokerHealth, type NodeState } from '../../../packages/node/src/metrics/health.ts'
import { responseFor } from '../../../packages/node/src/metrics/routes.ts'
import { reportWith } from '../../../packages/node/src/metrics/testing/reports.ts'
import { Fleet, peerPort } from './fleet.ts'
import { scenarioOf } from './scenario.ts'
import { configOf } from './simulation.ts'

const promtool = process.env.PROMTOOL ?? 'promtool'
const rules = fileURLToPath(new URL('../../../docs/observability/alerts.yaml', import.meta.url))
const scrapeSeconds = 15

export const hasPromtool: boolean = spawnSync(promtool, ['--version']).error === undefined

export class ScrapedService {
  readonly world = new SimWorld({ seed: 1, disk: { capacityBytes: 4_000_000_000 } })
  readonly fleet: Fleet
  readonly kafka: Kafka
  readonly warnings: string[] = []
  /** Each has the values of all instances, by series. */
  readonly #scrapes: Map<string, string>[] = []

  constructor(instances: number, configs: Record<string, string> = {}) {
    this.world.trace.event = (_nowMs, _node, kind, detail) => {
      if (kind === 'warn') this.warnings.push(`${detail}`)
    }
    const size = { slots: [1, 2, 3, 4, 5, 6], expect: instances, dataBrokers: 3 }
    const scenario = { ...scenarioOf(1, 0), ...size, join: 'dns', dnsLagMs: 0 } as const
    const config = new Map([...configOf(scenario), ...Object.entries(configs)])
    config.delete('klamm.autopilot.replace.after.ms')
    this.fleet = new Fleet(this.world, scenario, config)
    while (this.fleet.instances.size < instances) this.fleet.add()
    const env = this.world.node('application').start()
    const { joinHosts, resolve } = this.fleet
    const peers = joinHosts.map(host => ({ kind: 'tcp', host, port: peerPort }) as const)
    const network = new ClusterNetwork({ ...env, sockets: env.peers, resolve, join: peers })
    this.kafka = new Kafka({ brokers: peers.map(addressText), env: { ...env, network } })
  }

  state(slot: number): NodeState {
    const report = this.fleet.instances.get(slot)?.process?.broker?.report()
    return { brokerId: report?.brokerId ?? -1, report: report && reportWith(report) }
  }

  whyUnready(slot: number): string {
    return brokerHealth(this.state(slot)).reasons.join('; ')
  }

  async run(seconds: number): Promise<void> {
    for (let passed = 0; passed < seconds; passed += scrapeSeconds) {
      const scrape = new Map<string, string>()
      for (const { slot, process } of this.fleet.instances.values()) {
        if (process === undefined) continue
        const { body } = await responseFor('/metrics', async () => [this.state(slot)])
        for (const [, name, labels = '', value = ''] of body.matchAll(/^(k\w+)(?:{(.*)})? (.+)$/gm))
          scrape.set(`${name}{job="orders",instance="${slot}",${labels}}`, value)
      }
      this.#scrapes.push(scrape)
      await this.world.scheduler.runFor(scrapeSeconds * 1_000)
    }
    expect(this.fleet.failures).toEqual([])
  }

  /** Runs for one scrape, within which `work` must end. */
  async wait<T>(work: Promise<T>): Promise<T> {
    await this.run(scrapeSeconds)
    return await work
  }

  hasScraped(code: string): boolean {
    return this.#scrapes.some(each => [...each.keys()].some(key => key.includes(`code="${code}"`)))
  }

  /** `expected` has all alerts that have fired so far, each with its code if it has one. */
  expectAlerts(...expected: (readonly [name: string, code?: string])[]): void {
    const scrapes = this.#scrapes
    const input_series = [...new Set(scrapes.flatMap(each => [...each.keys()]))].map(series => ({
      series,
      values: scrapes.map(each => each.get(series) ?? 'stale').join(' '),
    }))
    const check = {
      expr: 'max by (alertname, code) (max_over_time(ALERTS{alertstate="firing"}[1d]))',
      eval_time: `${(scrapes.length - 1) * scrapeSeconds}s`,
      exp_samples: expected.map(([name, code]) => ({
        labels: `{alertname="${name}"${code ? `,code="${code}"` : ''}}`,
        value: 1,
      })),
    }
    const interval = `${scrapeSeconds}s`
    const tests = [{ interval, input_series, promql_expr_test: [check] }]
    const file = join(temporaryDirectory(), 'scrapes.json')
    writeFileSync(
      file,
      JSON.stringify({ rule_files: [rules], evaluation_interval: interval, tests }),
    )
    const run = spawnSync(promtool, ['test', 'rules', file], { encoding: 'utf8' })
    expect(run.status, run.stdout + run.stderr).toBe(0)
  }
}
