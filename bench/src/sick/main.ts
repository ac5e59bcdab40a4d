// What one sick instance of three costs the other two, on Klamm, Apache Kafka and NATS JetStream.
//
//   npm run bench -- sick [SYSTEM…] [FAULT…] [ROLE…]
//   npm run bench -- sick --healthy MINUTES [--hogs COUNT]

import { mkdtempSync } from 'node:fs'
import { availableParallelism, tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { isInNamespaces, runInNamespaces } from '../../../scripts/hosts/namespaces.ts'
import { VethNetwork } from '../../../scripts/hosts/veth-network.ts'
import { faults } from './faults.ts'
import { missesOf } from './figures.ts'
import { demotionsOn, staysHealthy } from './healthy.ts'
import { Hosts, hostIds } from './hosts.ts'
import { cellsOf, pageOf, type Row } from './results.ts'
import { type Subject, subjects } from './subjects.ts'
import { roles, runTrial, warmUp } from './trial.ts'

const text = { type: 'string' } as const
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { healthy: text, hogs: text },
})
const names: readonly string[] = [...[...subjects, ...faults].map(({ name }) => name), ...roles]
const unknown = positionals.find(name => !names.includes(name))
if (unknown !== undefined) fail(`a filter must be one of ${names.join(', ')}, got '${unknown}'`)
const minutes = values.healthy === undefined ? undefined : Number(values.healthy)
if (minutes !== undefined && !(minutes > 0 && minutes <= 600)) {
  fail(`--healthy must be a number of minutes up to 600, got '${values.healthy}'`)
}
const hogs = Number(values.hogs ?? 2 * availableParallelism())
if (!Number.isInteger(hogs) || hogs < 0) fail(`--hogs must be a count, got '${values.hogs}'`)
const systems = minutes === undefined ? chosen(subjects) : subjects.slice(0, 1)

if (!isInNamespaces) {
  // First, because nothing can be downloaded in the namespaces.
  const versions: Record<string, string> = {}
  for (const subject of systems) versions[subject.name] = await subject.install()
  process.env.SICK_VERSIONS = JSON.stringify(versions)
  process.exit((await runInNamespaces()) ?? fail('this benchmark needs Linux, `unshare` and `ip`'))
}

// Exiting kills the hosts' processes, the frozen ones too.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1))
const network = new VethNetwork(hostIds)
const logs = mkdtempSync(join(tmpdir(), 'klamm-sick-logs-'))
console.error(`the log files are in ${logs}`)

if (minutes === undefined) {
  const rows: Row[] = []
  for (const subject of systems) rows.push(...(await measure(subject)))
  console.log(pageOf(rows))
  if (rows.some(row => row.system === 'klamm' && missesOf(row).length > 0)) process.exitCode = 1
} else {
  await using hosts = new Hosts(network)
  await hosts.start(systems[0] as Subject, logs, true)
  if (!(await staysHealthy(hosts, minutes, hogs))) process.exitCode = 1
}

async function measure(subject: Subject): Promise<Row[]> {
  const system = subject.name
  const version: string = JSON.parse(process.env.SICK_VERSIONS ?? '{}')[system]
  const rows: Row[] = []
  await using hosts = new Hosts(network)
  for (const role of chosen(roles)) {
    // Rebalancing would give the follower queues to lead.
    const config = { ...subject.config, 'auto.leader.rebalance.enable': false }
    for (const fault of chosen(faults).filter(each => subject.hasDiskFaults || !each.isOfDisk)) {
      const name = `${system}-${fault.name}-${role}`
      try {
        if (subject.remembersFaults || hosts.all.length === 0) {
          await hosts.start({ ...subject, config }, join(logs, name))
          await warmUp(hosts)
        }
        const trial = await runTrial(hosts, fault, role)
        const row = { system, fault: fault.name, role, ...trial, version }
        console.error([...demotionsOn(hosts), [fault.name, ...cellsOf(row)].join(' | ')].join('\n'))
        rows.push(row)
      } catch (error) {
        console.error(`${name} could not be measured:`, error)
        process.exitCode = 1
        await hosts[Symbol.asyncDispose]()
      }
    }
  }
  return rows
}

/** Those that the filters name, or all if they name none. */
function chosen<T extends string | { readonly name: string }>(all: readonly T[]): readonly T[] {
  const named = all.filter(each =>
    positionals.includes(typeof each === 'string' ? each : each.name),
  )
  return named.length > 0 ? named : all
}

function fail(message: string): never {
  console.error(message)
  process.exit(2)
}
