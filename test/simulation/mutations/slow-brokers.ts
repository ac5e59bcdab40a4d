// Bugs in how a cluster deals with a broker that is much slower than the others.

import { Link } from '../../../packages/broker/src/demotion/core/link.ts'
import { PeerView } from '../../../packages/broker/src/demotion/core/peer-view.ts'
import { Workers } from '../../../packages/broker/src/jobs/state/workers.ts'
import { Demoter } from '../../../packages/broker/src/metadata/controller/demoter.ts'
import { PartitionLeader } from '../../../packages/broker/src/partition/core/partition-leader.ts'
import { runQuiet } from '../slow/quiet.ts'
import { seedOf, seedsPerRound, simulateSlow } from '../slow/simulation.ts'
import { runWorkers } from '../slow/workers.ts'
import { type Mutation, method, type Undo, violationOf } from './mutation.ts'

type Findings = ReturnType<PeerView['findings']>

function huntIn(scene: string): NonNullable<Mutation['hunt']> {
  return async seed => {
    const { failure } = await simulateSlow(seedOf(scene) + (seed - 1) * seedsPerRound)
    return failure && violationOf(failure)
  }
}

function findings(change: (found: Findings) => Partial<Findings>): Undo {
  return method(PeerView.prototype, 'findings', original => {
    return function (...args) {
      const found = original.apply(this, args)
      return { ...found, ...change(found) }
    }
  })
}

export const slowBrokerMutations: readonly Mutation[] = [
  {
    name: 'slow-cpu-is-not-noticed',
    what: 'a broker under a CPU limit stays in sync',
    hunt: huntIn('cpuLimit leader'),
    apply: () => findings(({ slow }) => ({ slow: slow.filter(({ cause }) => cause !== 'cpu') })),
  },
  {
    name: 'slow-silent-link-is-not-pinged',
    what: 'a link without Raft heartbeats is not watched',
    hunt: seed => runQuiet('cutLink', 'follower', seed).then(() => undefined, violationOf),
    apply: () => method(Link.prototype, 'needsPing', () => () => false),
  },
  {
    name: 'slow-peers-do-not-compare',
    what: 'a broker sends its measurements only if they are suspicious themselves',
    hunt: huntIn('throttledDisk leader'),
    apply: () =>
      method(PeerView.prototype, 'pinged', original => {
        return function (ping, nowMs) {
          original.call(this, { ...ping, wantsComparison: false }, nowMs)
        }
      }),
  },
  {
    name: 'slow-cause-is-wrong',
    what: 'a slow disk is reported as a lack of CPU',
    hunt: huntIn('slowDisk leader'),
    apply: () => findings(({ slow }) => ({ slow: slow.map(each => ({ ...each, cause: 'cpu' })) })),
  },
  {
    name: 'slow-leader-keeps-clients',
    what: 'a demoted leader whose disk hangs keeps its clients waiting',
    hunt: huntIn('hungDisk leader'),
    apply: () => method(PeerView.prototype, 'isStuck', () => () => false),
  },
  {
    name: 'slow-follower-rejoins-at-once',
    what: 'a leader takes a demoted follower back whenever it has caught up',
    hunt: huntIn('throttledDisk leader'),
    apply: () =>
      method(PartitionLeader.prototype, 'brokersChanged', original => {
        return function (eligible) {
          original.call(this, eligible)
        }
      }),
  },
  {
    name: 'slow-shutdown-does-not-wait',
    what: 'a healthy broker shuts down as if the demoted one were in sync',
    hunt: huntIn('the leader stops too'),
    apply: () => method(Demoter.prototype, 'delaysShutdown', () => () => false),
  },
  {
    name: 'slow-probation-never-ends',
    what: 'a demoted broker that has recovered is not seen to work',
    hunt: huntIn('slowDisk leader'),
    apply: () => findings(() => ({ working: [] })),
  },
  {
    name: 'slow-worker-takes-its-share',
    what: 'a worker on a demoted instance takes jobs for which others have free slots',
    hunt: seed => runWorkers(seed).then(() => undefined, violationOf),
    apply: () =>
      method(Workers.prototype, 'open', original => {
        return function (...args) {
          return Object.assign(original.apply(this, args), { instance: undefined })
        }
      }),
  },
]
