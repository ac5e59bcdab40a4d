// Rolling deploys of the README's project, with three APIs and two workers. No acknowledged job may
// be lost, and no run of a job may be cut off.

import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '../../../integration/eventually.ts'
import { freePorts } from '../../../integration/free-ports.ts'
import { readLedger } from '../ledger.ts'
import { createProject, type ProjectOptions } from './project.ts'
import { type Instance, maxMachines, Service } from './service.ts'

interface Variant extends ProjectOptions {
  readonly keepsDisks?: boolean
  /** Without traffic, no new API gets a request, and only the APIs have disks. */
  readonly hasTraffic?: boolean
  /** Each worker gets its signal while one of its jobs runs a child process. */
  readonly runsChildren?: boolean
}

export const readmeVariants: Readonly<Record<string, Variant>> = {
  'readme-kept-disks': { keepsDisks: true, hasTraffic: true, runsChildren: true },
  'readme-kept-disks-idle': { keepsDisks: true },
  'readme-new-disks': { hasTraffic: true, runsChildren: true },
  'readme-new-disks-idle': {},
  'readme-variables-only': { omitsProgram: true, runsChildren: true },
  'readme-turborepo': { usesTurborepo: true, hasTraffic: true, runsChildren: true },
}

const roles = ['api', 'api', 'api', 'worker', 'worker'] as const
const backlogJobs = 30
const addEveryMs = 100

/** Resolves with a summary. */
export async function deployReadme(variant: Variant, directory: string): Promise<string> {
  const { hasTraffic = false } = variant
  const ledger = join(directory, 'ledger')
  mkdirSync(ledger)
  const project = await createProject(join(directory, 'project'), ledger, variant)
  const startMs = performance.now()
  const firstPort = await freePorts(2 * maxMachines)
  const options = { project, directory, ledger, firstPort, workersHaveDisks: hasTraffic }
  await using service = new Service(options)
  const first = await Promise.all(roles.map((role, machine) => service.start(role, machine)))
  for (let i = 0; i < backlogJobs; i++) await service.add('backlog', 'quick')
  {
    await using _traffic = hasTraffic ? startTraffic(service) : undefined
    // The workers first, so that old APIs add the jobs with a child process.
    for (const old of first.toReversed()) await replace(service, old, variant, ledger)
  }
  const summary = await checkJobs(service, ledger)
  const logs = [...first, ...service.serving].map(({ name }) => join(directory, `${name}.log`))
  const founders = logs.filter(log => readFileSync(log, 'utf8').includes('it is EMPTY'))
  if (founders.length !== 1) throw new Error(`${founders.length} instances logged a new cluster`)
  if (existsSync(join(project.directory, '.klamm-dev'))) throw new Error('.klamm-dev was used')
  return `${summary}; ${((performance.now() - startMs) / 1_000).toFixed(0)} s`
}

async function replace(
  service: Service,
  old: Instance,
  { keepsDisks, runsChildren, omitsProgram }: Variant,
  ledger: string,
): Promise<void> {
  if (!keepsDisks) await service.start(old.role, old.machine + roles.length)
  if (runsChildren && old.role === 'worker') {
    await eventually(async () => {
      if (unfinishedRuns(ledger).some(run => run.startsWith(`${old.name}/child/`))) return true
      await service.add('orders', 'child')
      return undefined
    }, `${old.name} runs a child process`)
  }
  await service.stop(old, omitsProgram ? 143 : 0)
  if (keepsDisks) await service.start(old.role, old.machine)
  else rmSync(old.dataDirectory, { recursive: true, force: true })
}

function startTraffic(service: Service): AsyncDisposable {
  const adds: Promise<void>[] = []
  const timer = setInterval(() => adds.push(service.add('orders', 'quick')), addEveryMs)
  return {
    async [Symbol.asyncDispose]() {
      clearInterval(timer)
      await Promise.all(adds)
    },
  }
}

async function checkJobs(service: Service, ledger: string): Promise<string> {
  await service.add('orders', 'quick')
  for (const each of service.serving) if (each.role === 'worker') await service.get(each, 'drain')
  const { added, failed } = readLedger(ledger)
  const missing = (): number => added.difference(readLedger(ledger).ran).size
  await eventually(
    async () => missing() === 0 || undefined,
    () => `${missing()} of ${added.size} acknowledged jobs have not run`,
  )
  const cutOff = unfinishedRuns(ledger)
  if (cutOff.length > 0) throw new Error(`runs were cut off: ${cutOff.join(', ')}`)
  if (failed.size > 0) throw new Error(`${failed.size} requests have failed`)
  return `${added.size} acknowledged jobs, none lost or cut off`
}

function unfinishedRuns(ledger: string): string[] {
  const { started, finished } = readLedger(ledger)
  return [...started.difference(finished)]
}
