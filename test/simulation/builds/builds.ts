// Generates the history of an application's code: each build differs from the one before by a few
// ordinary commits.

import type { Random } from '@klamm/base'

export interface Build {
  readonly number: number
  /** The jobs without steps. */
  readonly jobs: readonly string[]
  readonly events: readonly string[]
  /** The events that billing has a handler for. */
  readonly handled: readonly string[]
  /** The values that the schemas of all jobs and events accept. */
  readonly currencies: readonly string[]
  /** The steps of an order. A name begins with the step's effect, which a rename keeps. */
  readonly steps: readonly string[]
  readonly removedSteps: readonly string[]
  readonly schedulers: readonly string[]
  readonly rate: number
  /** Where a handler throws: an order before or after its first step, or those of plain jobs. */
  readonly bug: 'before' | 'after' | 'jobs' | 'events' | undefined
}

export const effectOf = (step: string): string => step.split('/')[0] ?? ''

const first: Build = {
  number: 0,
  jobs: ['welcome', 'digest'],
  events: ['placed', 'paid', 'viewed'],
  handled: ['placed', 'paid'],
  currencies: ['EUR', 'USD'],
  steps: ['reserve', 'charge'],
  removedSteps: [],
  schedulers: ['nightly'],
  rate: 1_000,
  bug: undefined,
}

export function randomBuilds(random: Random): Build[] {
  const builds = [first]
  for (let number = 1, build = first, count = 3 + random.below(4); number < count; number++) {
    build = { ...build, number, bug: undefined }
    for (let i = 1 + random.below(3); i >= 0; i--)
      build = { ...build, ...random.pick(commits(build, `${number}${i}`, random))() }
    builds.push(build)
  }
  return builds
}

function commits(build: Build, tag: string, random: Random): (() => Partial<Build>)[] {
  const { jobs, events, handled, currencies, steps, schedulers } = build
  /** Keeps the last one. */
  const without = (all: readonly string[], name = random.pick(all)): readonly string[] =>
    all.length > 1 ? all.filter(each => each !== name) : all
  const renamed = (all: readonly string[], name = random.pick(all)): string[] =>
    all.map(each => (each === name ? `${effectOf(name)}/${tag}` : each))
  const [event, step] = [random.pick(handled), random.pick(steps)]
  const newEvent = () => ({
    events: [...events, `event${tag}`],
    handled: [...handled, `event${tag}`],
  })
  const newCurrency = () => ({ currencies: [...currencies, `C${tag}`] })
  return [
    () => ({ jobs: [...jobs, `job${tag}`] }),
    () => ({ jobs: without(jobs) }),
    () => ({ jobs: renamed(jobs) }),
    newEvent,
    newEvent,
    () => ({ events: [...events, `event${tag}`] }),
    () => ({ events: renamed(events, event), handled: renamed(handled, event) }),
    () =>
      handled.length > 1
        ? { events: without(events, event), handled: without(handled, event) }
        : {},
    () => ({ handled: events }),
    () => ({ handled: without(handled) }),
    newCurrency,
    newCurrency,
    () => ({ currencies: without(currencies) }),
    () => ({ steps: steps.toSpliced(random.below(steps.length + 1), 0, `step${tag}`) }),
    () => ({ steps: renamed(steps) }),
    () => ({ steps: without(steps) }),
    () =>
      steps.length > 1
        ? { steps: without(steps, step), removedSteps: [...build.removedSteps, step] }
        : {},
    () => ({ schedulers: [...schedulers, `scheduler${tag}`], rate: 50 + Number(tag) }),
    () => ({ schedulers: without(schedulers) }),
    () => ({ schedulers: renamed(schedulers) }),
    () => ({ bug: random.pick(['before', 'after'] as const) }),
    () => ({ bug: random.pick(['before', 'after', 'jobs', 'events'] as const) }),
  ]
}

/** The build that a team writes after reading health: it handles whatever any build has sent. */
export function mendedBuild(builds: readonly Build[], steps: Build): Build {
  const all = (list: 'jobs' | 'events' | 'currencies') => [
    ...new Set(builds.flatMap(each => each[list])),
  ]
  const [jobs, events, currencies] = [all('jobs'), all('events'), all('currencies')]
  return {
    ...steps,
    number: builds.length,
    jobs,
    events,
    handled: events,
    currencies,
    bug: undefined,
  }
}
