// Clusters that lack an answer: copies of a silent original, a survivor that was cut off, and a
// backup whose writer is unreadable.
//
// COPY-4 a disk whose former address is silent reports that, and stops once it proves to be a copy
// REC-8 a recovery reports its last contact and a newer backup, and is not healthy until accepted
// BAK-8 the last writer replaces a corrupt entry; any other cluster reports it and stores nothing

import { present } from '@klamm/base'
import { type Broker, openBroker } from '@klamm/broker'
import { recoveryGapConfig } from '@klamm/protocol/cluster-health'
import { SimObjectStore, SimWorld } from '@klamm/sim'
import { clusterHealth } from '../../../packages/node/src/metrics/health.ts'
import type { NodeReport } from '../../../packages/node/src/metrics/node-report.ts'
import { applyHarm } from '../backup/harms.ts'
import { Fleet } from '../elastic/fleet.ts'
import { Load } from '../elastic/load.ts'
import { scenarioOf } from '../elastic/scenario.ts'
import { configOf } from '../elastic/simulation.ts'
import { demand } from '../violation.ts'
import { Checker, copyPrefix } from './checker.ts'
import { imagesOf, namesOf, startFrom } from './simulation.ts'

/** A cluster with a backup and some jobs, and vacant machines for its copies. */
async function start(seed: number, size: number) {
  const world = new SimWorld({ seed, disk: { capacityBytes: 1_000_000_000 } })
  const bucket = new SimObjectStore(world.scheduler, world.random('objects'))
  const slots = [1, 2, 3].slice(0, size)
  const scenario = {
    ...scenarioOf(seed, 0),
    slots,
    join: 'list',
    expect: size,
    dataBrokers: 3,
  } as const
  const config = new Map(configOf(scenario))
  config.delete('klamm.autopilot.replace.after.ms')
  const fleetOf = (prefix: string): Fleet =>
    new Fleet(world, scenario, config, {
      prefix,
      openBroker: (env, options, { name }) =>
        openBroker(
          { ...env, objects: bucket.view(env.clock, name) },
          { ...options, backup: { intervalMs: 1_000 }, place: { id: name, name } },
        ),
    })
  const [originals, copies] = [fleetOf('production-'), fleetOf(copyPrefix)]
  async function runFor(ms: number): Promise<void> {
    await world.scheduler.runFor(ms)
    if (originals.failures.length > 0) throw originals.failures[0]
  }
  async function until(invariant: string, problem: string, holds: () => boolean): Promise<void> {
    for (let waitedMs = 0; !holds(); waitedMs += 500) {
      demand(invariant, waitedMs < 90_000, () => problem)
      await runFor(500)
    }
  }
  const load = new Load(originals)
  for (const _ of slots) originals.add()
  load.start(error => originals.failures.push(error))
  await until(
    'JOIN-4',
    'the cluster does not form',
    () =>
      load.counts.jobs > 8 &&
      originals.controller?.quorum.voterIds.length === size &&
      originals.brokers.every(each => healthOf(each).status === 'healthy'),
  )
  await world.scheduler.settle(load.stop())
  await runFor(3_000)
  return { world, bucket, slots, originals, copies, load, runFor, until }
}

function healthOf(broker: Broker) {
  return clusterHealth([{ brokerId: broker.brokerId, report: broker.report() as NodeReport }])
}

function restart(fleet: Fleet, slots: readonly number[]): void {
  for (const slot of slots) {
    fleet.crash(slot, 'process')
    fleet.start(slot)
  }
}

/** Every third seed is a real move, after which the old disks are started by mistake. */
export async function silentOriginal(seed: number): Promise<void> {
  const { world, slots, originals, copies, runFor, until } = await start(seed, 3)
  const allSay = (where: 'reasons' | 'warnings', text: string): boolean =>
    copies.brokers.filter(each => each.isServing && `${healthOf(each)[where]}`.includes(text))
      .length === 3
  world.network.partition([originals, copies].map(namesOf))
  startFrom(copies, imagesOf(originals, slots))
  await until('COPY-4', 'the silence is not reported', () => allSay('reasons', 'is unknown'))
  if (seed % 3 === 0) {
    for (const slot of slots) originals.crash(slot, 'process')
    await until('COPY-4', 'a move stays degraded', () => allSay('warnings', 'is unknown'))
    if (seed % 2 === 0) restart(copies, slots)
    world.network.heal()
    await runFor(30_000)
    for (const slot of slots) copies.node(slot).setWallOffset(-600_000)
    for (const slot of slots) originals.start(slot)
    await until('COPY-4', 'two clusters run unreported', () => allSay('reasons', 'may run twice'))
    for (const slot of slots) originals.crash(slot, 'process')
    await until('COPY-4', 'the report stays', () =>
      copies.brokers.every(each => each.report().notices?.length === 0),
    )
    return demand('COPY-3', copies.failures.length === 0, () => `${copies.failures[0]}`)
  }
  await runFor(5_000)
  world.network.heal()
  // The fleet restarts them meanwhile.
  await runFor(15_000)
  const areRefused =
    copies.brokers.length === 0 &&
    copies.failures.every(error => `${error}`.includes('another instance has this id'))
  demand('COPY-4', areRefused, () => 'a copy runs, although its original answers')
  const isReported = [...originals.instances.values()].every(({ process }) =>
    process?.membership.warning?.includes('copy'),
  )
  demand('COPY-4', isReported, () => 'an original does not report its copy')
}

export async function cutOffSurvivor(seed: number): Promise<void> {
  const { world, bucket, slots, originals, load, runFor, until } = await start(seed, 3)
  const { scheduler, network } = world
  const expected = (['notNewer', 'newer', 'unknown'] as const)[seed % 3]
  const slot = world.random('survivor').pick(slots)
  const { name, wallMs: cutMs } = originals.node(slot)
  const others = slots.filter(each => each !== slot)
  network.partition([[name], namesOf(originals).filter(each => each !== name)])
  if (expected !== 'notNewer') await scheduler.settle(load.fill(1)).then(() => runFor(20_000))
  for (const each of others) originals.remove(each, 'power')
  network.heal()
  await runFor(10_000)
  if (seed % 2 === 0) restart(originals, [slot])
  if (expected === 'unknown') bucket.unreachableFrom.add(name)
  const admin = load.admin(name)
  const plan = await scheduler.settle(admin.recoverQuorum({ confirm: true }))
  const { lastContactMs = 0, backup, mayLackWrites = false } = plan
  const isTrue =
    mayLackWrites && Math.abs(lastContactMs - cutMs) < 1_000 && backup?.state === expected
  demand('REC-8', isTrue, () => `cut off at ${cutMs}, ${expected}: ${JSON.stringify(plan)}`)
  bucket.unreachableFrom.clear()
  for (const _ of others) originals.add()
  const all = () => (originals.brokers.length === 3 ? originals.brokers.map(healthOf) : undefined)
  const gap = present(plan.warnings[0], 'the gap is the first warning')
  await until(
    'REC-8',
    'health does not report the gap, and only that',
    () =>
      all()?.every(({ reasons }) => reasons.length === 1 && `${reasons}`.includes(gap)) === true,
  )
  const configs = { [recoveryGapConfig]: null }
  await scheduler.settle(admin.alterConfigs({ resources: [{ type: 'broker', name: '', configs }] }))
  await until(
    'REC-8',
    'the report stays',
    () => all()?.every(({ status }) => status === 'healthy') === true,
  )
}

export async function corruptWriter(seed: number): Promise<void> {
  const { world, bucket, slots, originals, copies, load, runFor, until } = await start(seed, 1)
  const checker = new Checker(bucket)
  const problemOf = (fleet: Fleet) => fleet.controller?.report().backup?.problem
  applyHarm(bucket, { atMs: 0, kind: 'alter', target: '/writer/', place: 0, count: 100 })
  bucket.objects.set('original/owners/0000000001', new Uint8Array(9))
  startFrom(copies, imagesOf(originals, slots))
  await until('BAK-8', 'the copy does not report the entry', () =>
    `${problemOf(copies)}`.includes('another cluster may be the writer'),
  )
  // A writer that keeps running reads its entry again after a minute.
  if (seed % 2 === 0) restart(originals, slots)
  await until('BAK-8', 'the entry is not replaced', () =>
    `${problemOf(copies)}`.includes('runs on a copy'),
  )
  const { wallMs } = originals.node(1)
  await world.scheduler.settle(load.fill(1))
  await runFor(5_000)
  const store = bucket.view(world.node('operator').start().clock)
  const pointMs = await world.scheduler.settle(checker.checkNewestPoint(store))
  demand('BAK-8', pointMs >= Math.floor(wallMs), () => `no new point: ${problemOf(originals)}`)
  if (checker.violations.length > 0) throw checker.violations[0]
}
