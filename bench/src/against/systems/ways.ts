// The builds of Klamm, the ways of running their brokers, and the flag that chooses among them.

import { join } from 'node:path'
import { releaseCommits } from '../../../../scripts/checkout.ts'
import { brokerConfigs, installationOf, klamm, klammIn } from './klamm.ts'
import { lastRelease, releaseOf } from './last-release.ts'
import type { ClusterPlan, Shape, System } from './system.ts'

/** Each but `broker`, which is a `klamm broker` per broker, is `startCluster` in one program. */
export const ways = ['broker', 'threads', 'processes', 'inline'] as const
export type Way = (typeof ways)[number]

const modes = { threads: 'worker', processes: 'process', inline: 'inline' } as const
/** Inline brokers share their heap, and so their collections, with the application. */
const inlineHeapMb = 300

export interface Choice {
  readonly build: System
  readonly way: Way
}

/**
 * Parses `BUILD`, `BUILD:WAY` or `BUILD:all`. A build is `klamm`, `release`, a release's version,
 * or `checkout` if that directory is given. Equal names give the same build.
 */
export function choicesOf(names: readonly string[], checkout?: string): Choice[] {
  const releases = [...releaseCommits().keys()].map(releaseOf)
  const other = checkout === undefined ? [] : [klammIn(checkout, 'checkout')]
  const builds = [klamm, lastRelease, ...other, ...releases]
  const choices = names.flatMap(name => {
    const [, buildName, wayName = 'broker'] = /^(.*?)(?::(.*))?$/.exec(name) ?? []
    const build = builds.find(each => each.name === buildName)
    const chosen = ways.filter(way => [way, 'all'].includes(wayName))
    if (build !== undefined && chosen.length > 0) return chosen.map(way => ({ build, way }))
    const form = `one of ${builds.map(each => each.name)}, alone or with :${ways.join(', :')} or :all`
    throw new Error(`--systems takes kafka, or ${form}; got '${name}'`)
  })
  return [...new Map(choices.map(each => [nameOf(each), each])).values()]
}

function nameOf({ build, way }: Choice): string {
  return way === 'broker' ? build.name : `${build.name}-${way}`
}

/** The build must be installed before `plan`. All ways of a build share that installation. */
export function systemOf(choice: Choice): System {
  const { build, way } = choice
  if (way === 'broker') return build
  const plan = async (shape: Shape, directory: string, port: number): Promise<ClusterPlan> => {
    const listeners = `${shape.hasTls ? 'SSL' : 'PLAINTEXT'}://127.0.0.1:${port}`
    const spec = {
      ...{ zones: shape.brokers, mode: modes[way], durability: shape.durability, logLevel: 'warn' },
      dataDirectory: join(directory, 'cluster'),
      config: { ...brokerConfigs(shape, directory), listeners },
    }
    const args = [
      ...[join(import.meta.dirname, 'application.cjs'), installationOf(build.name)],
      ...[JSON.stringify(spec), `${way === 'inline' ? inlineHeapMb : 0}`],
    ]
    return {
      bootstrapServers: Array.from({ length: shape.brokers }, (_, i) => `127.0.0.1:${port + i}`),
      // After SIGKILL, broker processes would still shut down while the next cluster starts.
      commands: [
        { file: process.execPath, args, ...(way === 'processes' && { stopSignal: 'SIGTERM' }) },
      ],
    }
  }
  return { name: nameOf(choice), install: () => build.install(), plan }
}
